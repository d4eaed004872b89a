//! The options of `kvarter connect opcua` and of its commands.

use std::path::PathBuf;

const EXAMPLES: &str = "\
Examples:
  kvarter connect opcua certificate --certificate kvarter.der --key kvarter.key
  kvarter connect opcua trust --url opc.tcp://scada.example:4840 --server-certificate scada.pem
  kvarter connect opcua --url opc.tcp://scada.example:4840 --server-certificate scada.pem \\
    --certificate kvarter.der --key kvarter.key --mapping pump.yaml --district water --name scada
  kvarter twin bind water/pump-1 --connector water/scada --address Station1.P1

It serves the devices that are bound to it. The address in a device's binding replaces `{tag}` in its mapping. It writes \
only if a mapping has `down`. Packages and images have this connector; a build from source needs `--features opcua`.";

const CERTIFICATE_EXAMPLES: &str = "\
Examples:
  kvarter connect opcua certificate --certificate kvarter.der --key kvarter.key

Do this once. Copy both files to each machine that may run the connector, and let the OPC UA server trust the certificate.";

const TRUST_EXAMPLES: &str = "\
Examples:
  kvarter connect opcua trust --url opc.tcp://scada.example:4840 --server-certificate scada.pem
  kvarter connect opcua trust --url opc.tcp://scada.example:4840 --server-certificate scada.pem \\
    --fingerprint 5B1F0C7A9E3D42868C10B7E5A4D29F6370E8C1AB

Anybody on the network could answer in the server's place, so compare the fingerprint with the one that the server shows.";

const BROWSE_EXAMPLES: &str = "\
Examples:
  kvarter connect opcua browse --url opc.tcp://scada.example:4840 --server-certificate scada.pem \\
    --certificate kvarter.der --key kvarter.key
  kvarter connect opcua browse 'nsu=urn:example:scada;s=Station1' --depth 3 --url opc.tcp://10.20.0.5 --security none";

const READ_EXAMPLES: &str = "\
Examples:
  kvarter connect opcua read Station1.P1 --mapping pump.yaml --url opc.tcp://scada.example:4840 \\
    --server-certificate scada.pem --certificate kvarter.der --key kvarter.key";

/// Poll pumps and other plants on an OPC UA server, such as a SCADA system, and write their desired values
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct OpcUaCommand {
    #[command(subcommand)]
    pub(crate) action: Option<OpcUaAction>,
    #[command(flatten)]
    pub(crate) arguments: OpcUaArguments,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum OpcUaAction {
    Certificate(CertificateArguments),
    Trust(TrustArguments),
    Browse(BrowseArguments),
    Read(ReadArguments),
}

#[derive(Debug, clap::Args)]
pub(crate) struct OpcUaArguments {
    /// YAML that says what the nodes of one model mean; repeat it for more
    #[arg(long = "mapping", value_name = "FILE")]
    pub(super) mappings: Vec<PathBuf>,
    #[command(flatten)]
    pub(super) server: ServerArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct ServerArguments {
    /// The server's address, such as opc.tcp://scada.example:4840. Required
    #[arg(long)]
    pub(super) url: Option<String>,
    /// File with the server's certificate, as `kvarter connect opcua trust` saves it. No other server is accepted
    #[arg(long, value_name = "FILE", conflicts_with = "ca")]
    pub(super) server_certificate: Option<PathBuf>,
    /// File with the authority that has signed the server's certificate, which must name the host of --url
    #[arg(long, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// Accept a trusted server that states this application URI, although its certificate names another
    #[arg(long, value_name = "URI")]
    pub(super) server_application_uri: Option<String>,
    /// The connector's own certificate, as `kvarter connect opcua certificate` creates it
    #[arg(long, value_name = "FILE", requires = "key")]
    pub(super) certificate: Option<PathBuf>,
    /// The key of that certificate, PEM
    #[arg(long, value_name = "FILE", requires = "certificate")]
    pub(super) key: Option<PathBuf>,
    /// User name at the server. Default: an anonymous session
    #[arg(long, requires = "password_file")]
    pub(super) user: Option<String>,
    /// File with the user's password
    #[arg(long, value_name = "FILE", requires = "user")]
    pub(super) password_file: Option<PathBuf>,
    /// How the session is protected. With `sign`, others on the network can read it; with `none`, they can also change it
    #[arg(long, value_enum, ignore_case = true, default_value = "sign-and-encrypt")]
    pub(super) security: SecurityMode,
    /// Also accept the deprecated policies Basic256 and Basic128Rsa15, if the server has no better one
    #[arg(long)]
    pub(super) allow_deprecated: bool,
    /// Send the password even if others on the network can read it
    #[arg(long, requires = "user")]
    pub(super) allow_plain_password: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum SecurityMode {
    SignAndEncrypt,
    Sign,
    None,
}

/// Create the certificate and the key by which servers know the connector
#[derive(Debug, clap::Args)]
#[command(after_help = CERTIFICATE_EXAMPLES)]
pub(crate) struct CertificateArguments {
    /// Where to write the certificate: in DER, which most servers import, if the name ends in .der, and otherwise in PEM
    #[arg(long, value_name = "FILE")]
    pub(super) certificate: PathBuf,
    /// Where to write the key
    #[arg(long, value_name = "FILE")]
    pub(super) key: PathBuf,
    /// The name under which servers list the connector
    #[arg(long, value_name = "URI", default_value = "urn:kvarter:connector")]
    pub(super) application_uri: String,
}

/// Fetch a server's certificate, show its fingerprint, and save it once you have confirmed that
#[derive(Debug, clap::Args)]
#[command(after_help = TRUST_EXAMPLES)]
pub(crate) struct TrustArguments {
    /// The server's address, such as opc.tcp://scada.example:4840
    #[arg(long)]
    pub(super) url: String,
    /// Where to save the certificate. It replaces an earlier one
    #[arg(long, value_name = "FILE")]
    pub(super) server_certificate: PathBuf,
    /// The SHA-1 or SHA-256 fingerprint that the server shows. Default: ask at the terminal
    #[arg(long, value_name = "HEX")]
    pub(super) fingerprint: Option<String>,
}

/// List a server's nodes with their ids, types and values. Writes nothing, and needs no cluster
#[derive(Debug, clap::Args)]
#[command(after_help = BROWSE_EXAMPLES)]
pub(crate) struct BrowseArguments {
    /// The id of the node to begin at. Default: the folder Objects
    pub(super) node: Option<String>,
    /// Number of levels to list
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) depth: u32,
    #[command(flatten)]
    pub(super) server: ServerArguments,
    /// Print JSON for programs
    #[arg(long)]
    pub(super) json: bool,
}

/// Read a device once, and show each node beside its value. Writes nothing, and needs no cluster
#[derive(Debug, clap::Args)]
#[command(after_help = READ_EXAMPLES)]
pub(crate) struct ReadArguments {
    /// What replaces `{tag}` in the mapping, as the address in the device's binding will
    pub(super) tag: Option<String>,
    /// YAML that says what the nodes mean
    #[arg(long, value_name = "FILE")]
    pub(super) mapping: PathBuf,
    #[command(flatten)]
    pub(super) server: ServerArguments,
    /// Print JSON for programs
    #[arg(long)]
    pub(super) json: bool,
}
