//! `kvarter vote codes`: puts voters on the roll of a round, and prints their codes. The cluster gets no ids or names.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use kvarter_api::v1::PatchDesiredRequest;
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::last_part;
use kvarter_conventions::text::Encoding;
use kvarter_import::sheet::{Dialect, Sheet, Writer, is_scientific};
use kvarter_kit::output::Output;
use kvarter_model::CITY;
use kvarter_records::kinds::{BallotBox, IdeaRound, ballot_box, idea_round};
use kvarter_records::{Record, new_record, patch, set};
use kvarter_voting::{BOX_KIND, CodeKey, Roll, VOTERS_MAX, Voter};
use serde_json::json;

use crate::call::Call;
use crate::secret;
use crate::tour::twins_of;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter vote codes parks --count 500 > codes.csv
  kvarter vote codes parks --voters residents.xlsx --column CPR > letters.csv

Once a round has codes, only their holders vote. People from --voters can also log in, and have one ballot either way. \
Repeating the command prints the same codes; a higher count or another file adds voters.")]
pub(super) struct CodesArguments {
    /// The round: parks for the record city/round-parks
    round: String,
    /// Make the codes with the numbers from 1 to N, to be handed out
    #[arg(long, value_name = "N", required_unless_present = "voters", conflicts_with = "voters",
        value_parser = clap::value_parser!(u64).range(1..=VOTERS_MAX as u64))]
    count: Option<u64>,
    /// CSV file or workbook with a row for each voter; it is printed with a further column `code`
    #[arg(long, value_name = "FILE")]
    voters: Option<PathBuf>,
    /// The column with the id that the portal's --oidc-claim gives for the same person
    #[arg(long, value_name = "HEADING", default_value = "id", conflicts_with = "count")]
    column: String,
    /// Encoding of a CSV file, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8", conflicts_with = "count")]
    encoding: Encoding,
}

/// All rows are as long as the header.
struct Voters {
    roll: Roll,
    header: Vec<String>,
    id_column: usize,
    dialect: Dialect,
    rows: Vec<Vec<String>>,
}

impl Call for CodesArguments {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let voters = match &self.voters {
            Some(file) => Voters::read(file, self.encoding, &self.column)?,
            None => Voters::numbered(self.count.unwrap_or_default()),
        };
        let codes = enrol(client, &find_round(client, last_part(&self.round)).await?, &voters).await?;
        if output.is_json() {
            for (row, code) in voters.rows.iter().zip(codes) {
                output.json(&json!({ "id": row[voters.id_column], "code": code }))?;
            }
            return Ok(());
        }
        let mut writer = Writer::new(io::stdout().lock(), voters.dialect)?;
        for (row, code) in [(&voters.header, "code".to_owned())].into_iter().chain(voters.rows.iter().zip(codes)) {
            row.iter().chain([&code]).try_for_each(|cell| writer.text(cell))?;
            writer.end_row()?;
        }
        writer.finish()?;
        Ok(())
    }
}

impl Voters {
    fn numbered(count: u64) -> Self {
        let rows = (1..=count).map(|number| vec![number.to_string()]).collect();
        Self {
            roll: Roll::Numbered,
            header: vec!["number".to_owned()],
            id_column: 0,
            dialect: Dialect::default(),
            rows,
        }
    }

    fn read(file: &Path, encoding: Encoding, column: &str) -> anyhow::Result<Self> {
        let is_id = |heading: &str| heading.to_lowercase() == column.to_lowercase();
        let sheet = Sheet::open(file, encoding, |cells| cells.iter().filter(|cell| is_id(cell)).count())?;
        let header = sheet.header().to_vec();
        let Some(id_column) = header.iter().position(|heading| is_id(heading)) else {
            bail!("{sheet} has no column `{column}`, only {}: choose one with --column", sheet.quoted_header());
        };
        let mut rows = Vec::new();
        let mut source = sheet.rows()?;
        while let Some((line, row)) = source.next()? {
            let row: Vec<_> = (0..header.len()).map(|index| row.get(index).unwrap_or_default().to_owned()).collect();
            let id = &row[id_column];
            ensure!(!id.is_empty(), "{sheet}, row {line}: `{column}` is empty");
            ensure!(
                !is_scientific(id),
                "{sheet}, row {line}: a spreadsheet has shortened `{column}` to `{id}`; \
                 export the list again, with that column as text"
            );
            ensure!(rows.len() < VOTERS_MAX, "a round can have at most {VOTERS_MAX} voters");
            rows.push(row);
        }
        ensure!(!rows.is_empty(), "{sheet} has no voters");
        Ok(Self { roll: Roll::Named, header, id_column, dialect: sheet.dialect(), rows })
    }
}

async fn find_round(client: &Client, typed: &str) -> anyhow::Result<Record<'static, IdeaRound>> {
    let rounds = Vec::from_iter(twins_of(client, "idea_round").await?.into_iter().map(Record::<IdeaRound>::owning));
    let named = |wanted: &str| rounds.iter().find(|round| round.local_name() == wanted);
    let round = named(&format!("round-{typed}")).or_else(|| named(typed));
    let round =
        round.with_context(|| format!("there is no round `{typed}`: see `kvarter twin list --kind idea_round`"))?;
    ensure!(round.takes_voters(), "the round `{typed}` is over");
    Ok(round.clone())
}

/// Returns the code of each row.
async fn enrol(client: &Client, round: &Record<'_, IdeaRound>, voters: &Voters) -> anyhow::Result<Vec<String>> {
    let round_name = DeviceName::new(CITY, round.local_name())?;
    let id = round.local_name().strip_prefix("round-").context("the name of a round must begin with `round-`")?;
    let mut rolls = BTreeMap::<String, BTreeSet<String>>::new();
    for ballot_box in twins_of(client, BOX_KIND).await?.iter().map(Record::<BallotBox>::of) {
        if ballot_box.text(ballot_box::ROUND) == round_name.short() {
            let roll = ballot_box.text(ballot_box::ROLL).split_whitespace().map(str::to_owned).collect();
            rolls.insert(ballot_box.local_name().to_owned(), roll);
        }
    }
    let stored = CodeKey::stored(round.text(idea_round::CODE_KEY));
    let is_new = stored.is_none();
    ensure!(
        !is_new || (rolls.is_empty() && !round.has(idea_round::BALLOT_KEY)),
        "people have already logged in to this round, and codes would give them a second ballot; \
         or it has codes, which only the roles operator and admin can read"
    );
    let key = match stored {
        Some(key) => key,
        None => CodeKey::new(voters.roll, &secret::digits()?),
    };
    ensure!(
        key.roll() == voters.roll,
        "a round has codes from --count or from --voters: with both, a person could get two"
    );
    let mut codes = Vec::new();
    let mut seen = BTreeSet::new();
    for person in voters.rows.iter().map(|row| &row[voters.id_column]) {
        let code = key.code(person);
        ensure!(seen.insert(code.clone()), "the voter `{person}` is there twice");
        let voter = Voter::of_code(&code);
        rolls.entry(voter.box_name(id)).or_default().insert(voter.id());
        codes.push(code);
    }
    ensure!(rolls.values().flatten().count() <= VOTERS_MAX, "a round can have at most {VOTERS_MAX} voters");
    if is_new {
        let request = patch(round_name.as_str(), [set(idea_round::CODE_KEY, &key.to_string())]);
        client.patch_desired(PatchDesiredRequest { if_version: round.version, ..request }).await?;
    }
    let mut boxes = Vec::new();
    for (name, roll) in rolls {
        let roll = Vec::from_iter(roll).join(" ");
        let content = [set(ballot_box::ROUND, &round_name.short()), set(ballot_box::ROLL, &roll)];
        boxes.push(new_record::<BallotBox>(DeviceName::new(CITY, &name)?.as_str(), content));
    }
    client.register_all(boxes).await??;
    Ok(codes)
}

#[cfg(test)]
mod tests {
    use kvarter_records::link;

    use super::*;

    #[test]
    fn codes_and_links_are_those_that_the_page_makes() {
        let examples: serde_json::Value =
            serde_json::from_str(include_str!("../../../tests/codes-and-links.json")).unwrap();
        for example in examples["codes"].as_array().unwrap() {
            let code = CodeKey::stored(example["key"].as_str().unwrap()).unwrap().code(&example["number"].to_string());
            let voter = Voter::of_code(&code);
            assert_eq!(example["code"], code);
            assert_eq!(example["voter"], voter.id());
            assert_eq!(example["box"], voter.box_name(example["round"].as_str().unwrap()));
        }
        for example in examples["links"].as_array().unwrap() {
            let digest = link::digest(example["secret"].as_str().unwrap());
            assert_eq!(example["digest"], digest);
            assert_eq!(example["name"], link::record_name(&digest));
        }
    }

    #[test]
    fn ids_that_a_spreadsheet_shortened_are_recognised() {
        assert_eq!(["1,40580E+09", "1.4058e9", "1E+09"].map(is_scientific), [true; 3]);
        assert_eq!(["140580-0000", "12e34", "e+1@example.org", "+4500000000"].map(is_scientific), [false; 4]);
    }
}
