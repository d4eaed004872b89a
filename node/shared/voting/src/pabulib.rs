//! Reads and writes the format of pabulib.org: the tables `META`, `PROJECTS` and `VOTES`, separated by semicolons.

use std::collections::{BTreeMap, BTreeSet};

use csv::StringRecord;

use crate::{Ballot, Election, Outcome, Project};

/// Adding one unit to such an amount is still exact.
const AMOUNT_MAX: f64 = 1e13;
const SECTIONS: [&str; 3] = ["META", "PROJECTS", "VOTES"];

#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    #[error("it has no section {0}; a Pabulib file has META, PROJECTS and VOTES, each with a header")]
    Section(&'static str),
    #[error("the section {section} has no `{name}`")]
    Field { section: &'static str, name: &'static str },
    #[error("{what} is `{text}`; write a number from 0 to {AMOUNT_MAX}, without separators of thousands")]
    Amount { what: String, text: String },
    #[error("the {what} `{id}` is there twice")]
    Twice { what: &'static str, id: String },
    #[error("the voter `{voter}` votes for `{project}`, which is not in PROJECTS")]
    UnknownProject { voter: String, project: String },
    #[error("the voter `{0}` has more cells than the header; put `;` between cells, and `,` between projects")]
    LongRow(String),
    #[error(transparent)]
    Csv(#[from] csv::Error),
}

pub struct File {
    pub election: Election,
    /// What may make the count differ from the official one.
    pub warnings: Vec<String>,
    /// The indexes of the projects that the file marks as funded, if it has the column `selected`.
    pub selected: Option<BTreeSet<usize>>,
}

struct Section {
    name: &'static str,
    /// The first is the header.
    rows: Vec<StringRecord>,
}

impl Section {
    fn column(&self, name: &'static str) -> Result<usize, FormatError> {
        let index = self.rows[0].iter().position(|heading| heading.eq_ignore_ascii_case(name));
        index.ok_or(FormatError::Field { section: self.name, name })
    }

    /// A spreadsheet pads the header with empty cells.
    fn width(&self) -> usize {
        self.rows[0].iter().rev().skip_while(|heading| heading.is_empty()).count()
    }

    fn value(&self, key: &str) -> Option<&str> {
        self.rows.iter().find(|row| cell(row, 0).eq_ignore_ascii_case(key))?.get(1)
    }
}

fn cell(row: &StringRecord, column: usize) -> &str {
    row.get(column).unwrap_or_default()
}

pub fn read(text: &str) -> Result<File, FormatError> {
    let [meta, listed, votes] = sections(text)?;
    let budget = meta.value("budget").ok_or(FormatError::Field { section: meta.name, name: "budget" })?;
    let budget = amount(budget, "the budget".to_owned())?;
    let projects = read_projects(&listed)?;
    let ballots = read_ballots(&votes, &projects)?;
    let mut warnings = Vec::new();
    for (key, found) in [("num_projects", projects.len()), ("num_votes", ballots.len())] {
        if let Some(stated) = meta.value(key).filter(|stated| stated.parse() != Ok(found)) {
            warnings.push(format!("`{key}` is {stated}, but the file has {found}: it may be incomplete"));
        }
    }
    if let Some(other) = meta.value("vote_type").filter(|it| !["approval", "choose-1"].contains(&&*it.to_lowercase())) {
        warnings.push(format!("the votes are {other}: each project with a rank or points counts as one approval"));
    }
    let election = Election { budget, projects, ballots };
    warnings.extend(first_wrong_total(&listed, &election));
    Ok(File { election, warnings, selected: read_selected(&listed) })
}

fn read_selected(listed: &Section) -> Option<BTreeSet<usize>> {
    let column = listed.column("selected").ok()?;
    let rows = listed.rows[1..].iter().enumerate();
    Some(rows.filter(|(_, row)| !["", "0"].contains(&cell(row, column))).map(|(index, _)| index).collect())
}

/// Ballots may have been changed: a spreadsheet with decimal commas saves the vote `1,20` as `1,2`.
fn first_wrong_total(listed: &Section, election: &Election) -> Option<String> {
    let column = listed.column("votes").ok()?;
    listed.rows[1..].iter().zip(&election.projects).zip(election.votes()).find_map(|((row, project), found)| {
        let stated = cell(row, column).parse::<usize>().ok().filter(|stated| *stated != found)?;
        Some(format!("`votes` of the project `{}` is {stated}, but the ballots give it {found}", project.id))
    })
}

fn sections(text: &str) -> Result<[Section; 3], FormatError> {
    // A spreadsheet may have saved it with another separator.
    let separator = text.bytes().find(|byte| b";,\t|".contains(byte)).unwrap_or(b';');
    let mut reader = csv::ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true).trim(csv::Trim::All);
    let mut sections = SECTIONS.map(|name| Section { name, rows: Vec::new() });
    let mut current = None;
    for row in reader.from_reader(text.as_bytes()).records() {
        let row = row?;
        let named = SECTIONS.iter().position(|name| row.as_slice().eq_ignore_ascii_case(name));
        match (named, current) {
            (Some(_), _) => current = named,
            (None, Some(index)) if !row.as_slice().is_empty() => sections[index].rows.push(row),
            _ => {}
        }
    }
    match sections.iter().find(|section| section.rows.is_empty()) {
        Some(missing) => Err(FormatError::Section(missing.name)),
        None => Ok(sections),
    }
}

fn amount(text: &str, what: String) -> Result<f64, FormatError> {
    let is_ambiguous = text.split_once(',').is_some_and(|(whole, rest)| whole.len() <= 3 && rest.len() == 3);
    match text.replace(',', ".").parse() {
        Ok(amount) if !is_ambiguous && (0.0..=AMOUNT_MAX).contains(&amount) => Ok(amount),
        _ => Err(FormatError::Amount { what, text: text.to_owned() }),
    }
}

fn read_projects(section: &Section) -> Result<Vec<Project>, FormatError> {
    let id = section.column("project_id")?;
    let cost = section.column("cost")?;
    let name = section.column("name").ok();
    let project = |row| {
        let id = cell(row, id).to_owned();
        let cost = amount(cell(row, cost), format!("the cost of the project `{id}`"))?;
        Ok(Project { id, cost, name: name.map_or("", |name| cell(row, name)).to_owned() })
    };
    section.rows[1..].iter().map(project).collect()
}

fn read_ballots(section: &Section, projects: &[Project]) -> Result<Vec<Ballot>, FormatError> {
    let mut indexes = BTreeMap::new();
    for (index, project) in projects.iter().enumerate() {
        if indexes.insert(project.id.as_str(), index).is_some() {
            return Err(FormatError::Twice { what: "project", id: project.id.clone() });
        }
    }
    let voter = section.column("voter_id")?;
    let vote = section.column("vote")?;
    let points = section.column("points").ok();
    let mut voters = BTreeSet::new();
    let mut ballots = Vec::new();
    for row in &section.rows[1..] {
        let voter = cell(row, voter);
        if !voters.insert(voter) {
            return Err(FormatError::Twice { what: "voter", id: voter.to_owned() });
        }
        if row.iter().enumerate().any(|(column, text)| !text.is_empty() && column >= section.width()) {
            return Err(FormatError::LongRow(voter.to_owned()));
        }
        let mut points = points.map_or("", |points| cell(row, points)).split(',');
        let mut ballot = BTreeSet::new();
        for id in cell(row, vote).split(',').map(str::trim).filter(|id| !id.is_empty()) {
            let unknown = || FormatError::UnknownProject { voter: voter.to_owned(), project: id.to_owned() };
            let index = *indexes.get(id).ok_or_else(unknown)?;
            if points.next().and_then(|points| points.trim().parse::<f64>().ok()).is_none_or(|points| points > 0.0) {
                ballot.insert(index);
            }
        }
        ballots.push(ballot.into_iter().collect());
    }
    Ok(ballots)
}

/// The ballots are sorted and numbered anew, so the file does not depend on their order. `about` is added to `META`.
pub fn write(election: &Election, outcome: &Outcome, about: &[(&str, &str)]) -> String {
    let Election { budget, projects, ballots } = election;
    let mut file = "META\nkey;value\n".to_owned();
    for (key, value) in about {
        file += &format!("{key};{}\n", text_cell(value));
    }
    file += &format!("num_projects;{}\nnum_votes;{}\nbudget;{budget}\n", projects.len(), ballots.len());
    file += "vote_type;approval\nrule;equalshares/add1\nPROJECTS\nproject_id;cost;votes;name;selected\n";
    for (index, Project { id, name, cost }) in projects.iter().enumerate() {
        let selected = u8::from(outcome.winners.contains(&index));
        file += &format!("{id};{cost};{};{};{selected}\n", outcome.tallies[index].votes, text_cell(name));
    }
    file += "VOTES\nvoter_id;vote\n";
    let mut sorted: Vec<_> = ballots.iter().collect();
    sorted.sort_unstable();
    for (index, ballot) in sorted.into_iter().enumerate() {
        let ids: Vec<_> = ballot.iter().map(|project| projects[*project].id.as_str()).collect();
        file += &format!("{};{}\n", index + 1, ids.join(","));
    }
    file
}

/// On one line, and never a spreadsheet's formula.
fn text_cell(text: &str) -> String {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = if text.starts_with(['=', '+', '-', '@']) { format!("'{text}") } else { text };
    if text.contains([';', '"']) { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ODD: &str = "meta;;\r\nkey;value\r\nBudget; 100,5\r\nvote_type;cumulative\r\nnum_votes;4\r\n\r\n\
        PROJECTS\nname;cost;project_id\n\"=A; \"\"b\"\"\nc\";60.25;a\n;40;b\n\
        VOTES\nvoter_id;age;vote;points\n1;;b, a,b;1,2,1\n2;30\n3;;a,b;0,3\n";

    #[test]
    fn an_irregular_file_is_read_and_written_without_the_order_of_its_ballots() {
        let File { mut election, warnings, selected } = read(ODD).unwrap();
        assert_eq!(selected, None);
        assert_eq!((election.budget, warnings.len()), (100.5, 2));
        assert_eq!(election.ballots, [vec![0, 1], vec![], vec![1]]);
        let written = read(&write(&election, &election.count(), &[])).unwrap();
        assert_eq!(written.selected, Some(election.count().winners.into_iter().collect()));
        election.ballots.sort();
        election.projects[0].name = "'=A; \"b\" c".to_owned();
        assert_eq!((written.election, written.warnings.len()), (election, 0));
    }

    #[test]
    fn a_changed_ballot_gives_a_warning() {
        let election = read(ODD).unwrap().election;
        let changed = write(&election, &election.count(), &[]).replace("\n3;b", "\n3;a");
        assert_eq!(read(&changed).unwrap().warnings, ["`votes` of the project `a` is 1, but the ballots give it 2"]);
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (good, bad, cause) in [
            ("VOTES", "", "no section VOTES"),
            ("100,5", "100,500", "the budget is `100,500`"),
            (";40;", ";NaN;", "project `b` is `NaN`"),
            (";40;b", ";40;a", "project `a` is there twice"),
            ("2;30", "1;30", "voter `1` is there twice"),
            ("2;30", "2;30;a;1;b", "`2` has more cells"),
            ("2;30", "2;30;c", "`2` votes for `c`"),
        ] {
            let error = read(&ODD.replace(good, bad)).err().unwrap().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
