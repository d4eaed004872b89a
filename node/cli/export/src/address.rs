//! The files that a node serves: `/twins.csv`, `/history.csv`, `/compare.csv`, `/compare.json`, and the first two as
//! `.parquet`. Their parameters are the options of `kvarter twin list`, `kvarter twin history` and `kvarter compare show`, without the dashes.
//!
//! A failure must not look like a short file. So a text is complete in memory before any of it is sent, whereas Parquet,
//! which is unreadable without its end, is streamed.

use std::collections::HashMap;
use std::io::{self, Cursor, Write};
use std::time::Duration;

use anyhow::ensure;
use clap::builder::BoolishValueParser;
use clap::{ArgAction, Parser};
use futures::SinkExt as _;
use futures::channel::mpsc;
use futures::future::LocalBoxFuture;
use http::Uri;
use kvarter_api::v1::ErrorReason;
use kvarter_api::{ApiError, Client, ERROR_DOMAIN, TwinSelection};
use kvarter_import::sheet::Dialect;
use kvarter_kit::parse_duration;
use kvarter_kit::time;
use tonic::service::Routes;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use crate::compare::{Question, UseTable};
use crate::history::{Export, Grouping, NameOrId, NotRegistered, Period, Remarks, Resolution};
use crate::mistake::Mistake;
use crate::query::Query;
use crate::twins;

/// Of a file, and of the encoded twins from which it is made.
const FILE_BYTES_MAX: usize = 32 << 20;

const NO_SUCH_FILE: &str = "the files are /twins.csv, /twins.parquet, /history.csv, /history.parquet, /compare.csv and /compare.json; \
    for other JSON, see the methods in /openapi.json";

#[derive(Debug, Parser)]
struct TwinsParameters {
    #[command(flatten)]
    query: Query,
    #[arg(long)]
    limit: Option<usize>,
    #[arg(long, value_parser = parse_duration)]
    stale: Option<Duration>,
}

#[derive(Debug, Parser)]
struct HistoryParameters {
    #[arg(long, value_parser = NameOrId::from_typed)]
    device: Option<NameOrId>,
    #[command(flatten)]
    query: Query,
    #[arg(long = "attribute", value_delimiter = ',')]
    attributes: Vec<String>,
    #[command(flatten)]
    period: Period,
    #[arg(long, value_enum, ignore_case = true, default_value = "raw")]
    by: Resolution,
    #[arg(long)]
    group: Option<Grouping>,
    /// Accept a file although a node warns that values may be missing, or readings were deleted early.
    #[arg(long, action = ArgAction::Set, value_parser = BoolishValueParser::new(), default_value = "false")]
    incomplete: bool,
}

#[derive(Debug, Parser)]
struct CompareParameters {
    #[arg(long)]
    view: Option<String>,
    #[command(flatten)]
    question: Question,
}

#[derive(Debug, Parser)]
struct CsvParameters<Content: clap::Args> {
    #[command(flatten)]
    content: Content,
    #[arg(long, action = ArgAction::Set, value_parser = BoolishValueParser::new(), default_value = "false")]
    decimal_comma: bool,
}

/// Sends the file at `address` to `parts`, as the caller of `api` may see it. The future computes for long between its calls.
pub fn write_file(
    address: Uri,
    api: Routes,
    mut parts: mpsc::Sender<Vec<u8>>,
) -> LocalBoxFuture<'static, Result<(), Status>> {
    Box::pin(async move {
        let mut sink = async move |part| Ok(parts.send(part).await?);
        let parameters = address.query().unwrap_or_default();
        let written = match address.path() {
            "/twins.parquet" => parse::<TwinsParameters>(parameters)?.write_parquet(&Client::within(api), sink).await,
            "/history.parquet" => {
                parse::<HistoryParameters>(parameters)?.write_parquet(&Client::within(api), sink).await
            }
            _ => sink(csv(address, api).await?).await,
        };
        written.map_err(status_of)
    })
}

/// The CSV or JSON file at `address`.
pub fn csv(address: Uri, api: Routes) -> LocalBoxFuture<'static, Result<Vec<u8>, Status>> {
    Box::pin(async move {
        let client = Client::within(api);
        let parameters = address.query().unwrap_or_default();
        let mut file = buffer();
        let written = match address.path() {
            "/twins.csv" => parse::<CsvParameters<TwinsParameters>>(parameters)?.write(&client, &mut file).await,
            "/history.csv" => parse::<CsvParameters<HistoryParameters>>(parameters)?.write(&client, &mut file).await,
            "/compare.csv" => parse::<CsvParameters<CompareParameters>>(parameters)?.write(&client, &mut file).await,
            "/compare.json" => parse::<CompareParameters>(parameters)?.write(&client, &mut file).await,
            _ => return Err(status(Code::NotFound, ErrorReason::NotFound, NO_SUCH_FILE)),
        };
        written.map_err(status_of)?;
        let length = usize::try_from(file.position()).expect("it is within the buffer");
        Ok(file.get_ref()[..length].to_vec())
    })
}

/// Writing beyond its end fails with [`io::ErrorKind::WriteZero`]. The system provides its pages when they are written.
fn buffer() -> Cursor<Box<[u8]>> {
    Cursor::new(vec![0; FILE_BYTES_MAX].into_boxed_slice())
}

impl TwinsParameters {
    async fn selection(&self, client: &Client) -> anyhow::Result<TwinSelection> {
        Ok(TwinSelection { staleness_max: self.stale.unwrap_or_default(), ..self.query.selection(client).await? })
    }

    async fn write_parquet(
        self,
        client: &Client,
        sink: impl AsyncFnMut(Vec<u8>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        Box::pin(twins::write_parquet(self.selection(client).await?, self.limit.unwrap_or(usize::MAX), client, sink))
            .await
    }
}

impl CsvParameters<TwinsParameters> {
    async fn write(self, client: &Client, file: impl Write) -> anyhow::Result<()> {
        let Self { content, decimal_comma } = self;
        let selection = content.selection(client).await?;
        let mut export = twins::begin(buffer(), client).await?;
        export.show_readings_in_full(content.query.kind.as_deref());
        twins::read(selection, content.limit.unwrap_or(usize::MAX), &mut export, client).await?;
        export.write_csv(file, Dialect { decimal_comma })
    }
}

impl HistoryParameters {
    async fn export<'a>(&self, client: &'a Client) -> anyhow::Result<Export<'a>> {
        let span = self.period.span(time::city_zone(client).await?)?;
        ensure!(
            self.device.is_some() == self.query.is_all(),
            "name either one device, as device=DISTRICT/DEVICE, or a filter such as kind=garage"
        );
        Ok(Export {
            client,
            span,
            resolution: self.by,
            attributes: self.attributes.clone(),
            grouping: self.group.clone(),
        })
    }

    async fn write_parquet(
        self,
        client: &Client,
        sink: impl AsyncFnMut(Vec<u8>) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let export = self.export(client).await?;
        let (table, remarks) =
            Box::pin(export.write_parquet(self.device.clone(), &self.query, sink, |_, _| ())).await?;
        self.check_complete(remarks)?;
        table.finish().await
    }

    fn check_complete(&self, remarks: Remarks) -> anyhow::Result<()> {
        if !self.incomplete
            && let Some(cut) = remarks.cut
        {
            let message = format!("{cut}. Begin later, or add incomplete=true to get the values that there are");
            return Err(status(Code::OutOfRange, ErrorReason::Gone, &message).into());
        }
        match remarks.gaps.first() {
            Some(gap) if !self.incomplete => {
                let message = format!("{gap}. Try again, or add incomplete=true to get the values that there are");
                Err(Status::unavailable(message).into())
            }
            _ => Ok(()),
        }
    }
}

impl CsvParameters<HistoryParameters> {
    async fn write(self, client: &Client, file: impl Write) -> anyhow::Result<()> {
        let Self { content, decimal_comma } = self;
        let export = content.export(client).await?;
        let writing =
            export.write_csv(content.device.clone(), &content.query, file, Dialect { decimal_comma }, |_, _| ());
        content.check_complete(Box::pin(writing).await?)
    }
}

impl CompareParameters {
    async fn read(self, client: &Client) -> anyhow::Result<UseTable> {
        let question = Box::pin(self.question.with_view(self.view.as_deref(), client)).await?;
        Box::pin(UseTable::read(&question, client)).await
    }

    async fn write(self, client: &Client, mut file: impl Write) -> anyhow::Result<()> {
        Ok(file.write_all(&serde_json::to_vec(&self.read(client).await?)?)?)
    }
}

impl CsvParameters<CompareParameters> {
    async fn write(self, client: &Client, file: impl Write) -> anyhow::Result<()> {
        Ok(self.content.read(client).await?.write_csv(file, Dialect { decimal_comma: self.decimal_comma })?)
    }
}

/// Reads the query of an address as the options of a command. An error never quotes the value of an unknown parameter,
/// which may be a token.
pub(crate) fn parse<P: Parser>(query: &str) -> Result<P, Status> {
    let invalid = |message: &str| status(Code::InvalidArgument, ErrorReason::Invalid, message);
    let command = P::command();
    let names = command.get_arguments().filter_map(clap::Arg::get_long_and_visible_aliases);
    let names: Vec<&str> = names.flatten().collect();
    let mut words = vec!["csv".to_owned()];
    for (typed, value) in url::form_urlencoded::parse(query.as_bytes()) {
        let name = typed.to_lowercase().replace('_', "-");
        if !names.contains(&name.as_str()) {
            return Err(invalid(&format!("there is no parameter `{typed:.20}`; there are {}", names.join(", "))));
        }
        if value.is_empty() {
            return Err(invalid(&format!("the parameter `{name}` has no value: give it one, or leave it out")));
        }
        words.push(format!("--{name}={value}"));
    }
    P::try_parse_from(words).map_err(|error| {
        let text = error.to_string();
        let cause = text.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default();
        let mut cause = cause.replace("'--", "'").replace("districts/{district}/devices/{device}", "DISTRICT/DEVICE");
        for placeholder in command.get_arguments().filter_map(clap::Arg::get_value_names).flatten() {
            cause = cause.replace(&format!(" <{placeholder}>"), "");
        }
        invalid(&cause.split_whitespace().collect::<Vec<_>>().join(" "))
    })
}

fn status_of(error: anyhow::Error) -> Status {
    if error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::WriteZero) {
        let message = format!(
            "this is more than {} MiB: ask for fewer twins or a shorter period, add by=hour, or ask for .parquet",
            FILE_BYTES_MAX >> 20
        );
        return status(Code::FailedPrecondition, ErrorReason::Limit, &message);
    }
    if let Some(error) = error.downcast_ref::<ApiError>() {
        let (code, message) = match error {
            ApiError::Rejected { code, message, .. } => (*code, message),
            ApiError::NotApplied { reason: Some(ErrorReason::Overloaded), message, .. } => {
                (Code::ResourceExhausted, message)
            }
            ApiError::NotApplied { message, .. } => (Code::Unavailable, message),
            ApiError::Unknown { message, .. } => (Code::DeadlineExceeded, message),
        };
        return error.reason().map_or_else(|| Status::new(code, message), |reason| status(code, reason, message));
    }
    if let Some(NotRegistered(device)) = error.downcast_ref::<NotRegistered>() {
        let message = format!("`{}` is not registered", device.short());
        return status(Code::NotFound, ErrorReason::NotFound, &message);
    }
    let message = error.downcast_ref::<Mistake>().map_or_else(|| format!("{error:#}"), |it| it.cause.clone());
    let invalid = |_other| status(Code::InvalidArgument, ErrorReason::Invalid, &message);
    error.downcast::<Status>().unwrap_or_else(invalid)
}

fn status(code: Code, reason: ErrorReason, message: &str) -> Status {
    let details = ErrorDetails::with_error_info(reason.as_str_name(), ERROR_DOMAIN, HashMap::new());
    Status::with_error_details(code, message, details)
}

#[cfg(test)]
mod tests {
    use kvarter_import::sheet::Writer;

    use super::*;

    #[test]
    fn parameters_are_the_options_of_the_command_line() {
        let query = "kind=Waste+container&where=fillingLevel%3E0.5&attribute=a,b&attribute=c&from=7d&by=Day\
            &Decimal_Comma=yes";
        let CsvParameters { content: read, decimal_comma } = parse::<CsvParameters<HistoryParameters>>(query).unwrap();
        assert_eq!(read.query.kind.as_deref(), Some("waste_container"));
        assert_eq!(read.attributes, ["a", "b", "c"]);
        assert_eq!((read.by, decimal_comma, read.incomplete), (Resolution::Day, true, false));
        assert!(parse::<TwinsParameters>("").unwrap().query.is_all());
    }

    #[test]
    fn no_parameter_is_ignored() {
        let cases = [
            ("knid=garage", "there is no parameter `knid`; there are device, district, kind,"),
            ("token=kvt_secret", "there is no parameter `token`"),
            ("help=true", "there is no parameter `help`"),
            ("kind=", "the parameter `kind` has no value"),
            ("kind=garage&kind=pump", "cannot be used multiple times"),
            ("near=56,10", "write 3 numbers"),
            ("near=56,10,100&box=1,2,3,4", "cannot be used with"),
            ("by=week", "for 'by' [possible values: raw, hour, day, month"),
            ("device=garage-1", "of the form `DISTRICT/DEVICE`"),
            ("time-zone=Mars", "`Mars` is not a time zone"),
        ];
        for (query, expected) in cases {
            let refused = parse::<HistoryParameters>(query).unwrap_err();
            let message = refused.message();
            assert_eq!(refused.code(), Code::InvalidArgument);
            assert!(message.contains(expected) && !message.contains("--") && !message.contains("secret"), "{message}");
        }
    }

    #[test]
    fn errors_name_no_command() {
        let unknown =
            status_of(anyhow::Error::msg(NotRegistered(kvarter_api::DeviceName::from_typed("centre/lamp").unwrap())));
        assert!(unknown.code() == Code::NotFound && !unknown.message().contains("kvarter"), "{unknown}");
        let wrong =
            status_of(anyhow::anyhow!(Mistake { cause: "no attribute `a`".to_owned(), advice: Some("run it") }));
        assert_eq!((wrong.code(), wrong.message()), (Code::InvalidArgument, "no attribute `a`"));
    }

    #[test]
    fn a_file_beyond_the_limit_is_refused_and_not_cut() {
        let mut file = buffer();
        file.set_position(u64::try_from(FILE_BYTES_MAX).unwrap() - 10);
        let mut writer = Writer::new(file, Dialect::default()).unwrap();
        writer.text("centre/garage-1").unwrap();
        let refused = status_of(writer.finish().unwrap_err().into());
        assert_eq!(refused.code(), Code::FailedPrecondition);
        assert!(refused.message().starts_with("this is more than 32 MiB"), "{refused}");
    }
}
