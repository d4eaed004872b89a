//! `kvarter order`: starts, lists, halts and undoes orders.

mod show;
mod start;

use std::time::Duration;

use kvarter_api::v1::{ListOrdersRequest, Order, OrderState};
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::MalformedName;
use kvarter_kit::output::Output;
use kvarter_model::CITY;

use self::start::Start;
use super::call::{Call, succeed_if};

/// Between two reads of an order that is waited for.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

#[derive(Debug, clap::Subcommand)]
pub(super) enum OrderCommand {
    /// Let the cluster send a command to many devices, in waves
    #[command(after_help = "\
Examples:
  kvarter order start set_level level=30 --kind luminaire --label street=Algade --dry-run
  kvarter order start set_level level=30 --kind luminaire --label street=Algade --for 2h --title 'Open-air cinema'
  kvarter order start set_level level=100 --device harbour/lamp-1 --device harbour/lamp-2 --wait
  kvarter order start set_level level=40 --kind luminaire --district harbour --id festival-2026    safe to repeat

The order continues when this program ends or a node fails. It acts with your rights, and halts when your credential \
ends. `kvarter kind get KIND` shows a kind's commands. Services cannot change the values that the order sets until the \
hold time is over, or until `kvarter order undo`. With --wait, the exit code is 1 unless every command succeeded.")]
    Start(Box<Start>),
    /// List orders with their progress, the newest first
    List {
        /// Show at most this many
        #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Show an order's progress and its first failures
    #[command(after_help = "With --wait, the exit code is 1 if the order was halted or something failed.")]
    Show(Named),
    /// Let no further wave begin; the values that were set stay
    #[command(after_help = "\
Commands that no gateway has received are cancelled. A halted order cannot be continued: start a new one, or undo it.")]
    Halt(Named),
    /// Halt an order, and restore what it has replaced
    #[command(after_help = "\
Examples:
  kvarter order undo order-3f9a1c20b7e4 --wait

On each device, an earlier hold returns with its end; otherwise the device's service takes over. A value that somebody \
has set after the order stays. With --wait, the exit code is 1 if a device could not be restored.")]
    Undo(Named),
}

#[derive(Debug, clap::Args)]
pub(super) struct Named {
    /// As `kvarter order list` shows it, e.g. order-3f9a1c20b7e4
    #[arg(value_parser = parse_name)]
    order: DeviceName,
    /// Wait until the order has ended
    #[arg(long)]
    wait: bool,
}

fn parse_name(text: &str) -> Result<DeviceName, MalformedName> {
    if text.contains('/') { DeviceName::from_typed(text) } else { DeviceName::new(CITY, text) }
}

impl Call for OrderCommand {
    async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        match self {
            Self::Start(start) => start.run(client, output).await,
            Self::List { limit } => list(limit as usize, client, output).await,
            Self::Show(Named { order, wait }) => finish(client.order(&order).await?, wait, client, output).await,
            Self::Halt(Named { order, wait }) => {
                let order = ended(client.halt_order(&order).await?, wait, client, output).await?;
                Ok(show::one(order, client, output).await?)
            }
            Self::Undo(Named { order, wait }) => finish(client.undo_order(&order).await?, wait, client, output).await,
        }
    }
}

async fn list(limit: usize, client: &Client, output: Output) -> anyhow::Result<()> {
    let mut page = client.order_page(ListOrdersRequest::default()).await?;
    let mut orders = page.orders;
    while orders.len() <= limit && !page.next_page_token.is_empty() {
        page = client.order_page(ListOrdersRequest { page_token: page.next_page_token, page_size: 0 }).await?;
        orders.extend(page.orders);
    }
    let has_more = orders.len() > limit;
    orders.truncate(limit);
    show::list(orders, client, output).await?;
    if has_more {
        output.note("there are older orders: raise --limit")?;
    }
    Ok(())
}

/// The order after its end, if it `is_awaited`.
async fn ended(mut order: Order, is_awaited: bool, client: &Client, output: Output) -> anyhow::Result<Order> {
    let name: DeviceName = order.name.parse()?;
    if is_awaited && !order.has_ended() {
        output.note(format_args!("waiting for {}; it continues if you interrupt this", show::id(&order)))?;
    }
    while is_awaited && !order.has_ended() {
        tokio::time::sleep(POLL_INTERVAL).await;
        order = client.order(&name).await?;
    }
    Ok(order)
}

/// Prints the order, after its end if it `is_awaited`. Only then does its result decide the exit code.
async fn finish(order: Order, is_awaited: bool, client: &Client, output: Output) -> anyhow::Result<()> {
    let order = ended(order, is_awaited, client, output).await?;
    let is_clean = match order.state() {
        OrderState::Completed => show::failures(&order) == 0,
        OrderState::Undone => order.restores_failed == 0,
        _ => false,
    };
    show::one(order, client, output).await?;
    succeed_if(is_clean || !is_awaited)
}
