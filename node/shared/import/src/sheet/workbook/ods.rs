//! Reads the `content.xml` of a LibreOffice workbook cell by cell.
//!
//! calamine would fill the whole rectangle around the cells of every sheet, and it has no useful limit for that.

use std::collections::BTreeSet;
use std::io::Read;

use anyhow::{Context as _, bail};
use calamine::{Data, Sheet, SheetType, SheetVisible};
use quick_xml::XmlVersion;
use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};

use super::Cells;
use super::xml::Xml;

const CELLS: [&str; 2] = ["table:table-cell", "table:covered-table-cell"];
/// The length of a cell in Excel. Beyond it, a run of spaces is read as one space.
const SPACED_TEXT_BYTES_MAX: usize = 32_767;
/// LibreOffice allows as many.
const SHEETS_MAX: usize = 10_000;

/// Returns the sheets, and the position at which each begins.
pub(super) fn sheets(content: impl Read) -> anyhow::Result<(Vec<Sheet>, Vec<u64>)> {
    let mut xml = Xml::new(content);
    let mut sheets = Vec::new();
    let mut positions = Vec::new();
    let mut style = None;
    let mut hidden_styles = BTreeSet::new();
    while sheets.len().max(hidden_styles.len()) <= SHEETS_MAX {
        let position = xml.position();
        let tag = match xml.next()? {
            Event::Start(tag) => tag,
            Event::Eof => return Ok((sheets, positions)),
            _ => continue,
        };
        match tag.name().into_inner() {
            "style:style" => style = attribute(&tag, "style:name")?,
            "style:table-properties" if attribute(&tag, "table:display")?.as_deref() == Some("false") => {
                hidden_styles.extend(style.take());
            }
            "table:table" => {
                let Some(name) = attribute(&tag, "table:name")? else { continue };
                let is_hidden = attribute(&tag, "table:style-name")?.is_some_and(|it| hidden_styles.contains(&it));
                let visible = if is_hidden { SheetVisible::Hidden } else { SheetVisible::Visible };
                sheets.push(Sheet { name, typ: SheetType::WorkSheet, visible });
                positions.push(position);
            }
            _ => {}
        }
    }
    bail!("it has more than {SHEETS_MAX} sheets")
}

/// Reads the sheet with which `content` begins.
pub(super) fn convert(content: impl Read, cells: &mut Cells<'_>) -> anyhow::Result<()> {
    let mut xml = Xml::new(content);
    let mut row = 0;
    let mut column = 0;
    loop {
        match xml.next()? {
            Event::Start(tag) if tag.name().into_inner() == "table:table-row" => {
                let end = row + u64::from(count(&tag, "table:number-rows-repeated")?);
                cells.move_to(row..end)?;
                row = end;
                column = 0;
            }
            Event::Start(tag) if CELLS.contains(&tag.name().into_inner()) => {
                let end = column + count(&tag, "table:number-columns-repeated")? as usize;
                let stated = stated_value(&tag)?;
                let text = text(&mut xml)?;
                cells.add(column..end, stated.unwrap_or(Data::String(text)), "")?;
                column = end;
            }
            Event::End(tag) if tag.name().into_inner() == "table:table" => return Ok(()),
            Event::Eof => bail!("it is cut off"),
            _ => {}
        }
    }
}

/// The value in the attributes of a cell. `None` if its text is the value.
fn stated_value(cell: &BytesStart<'_>) -> anyhow::Result<Option<Data>> {
    let mut has_type = false;
    for attribute in cell.attributes().with_checks(false) {
        let attribute = attribute?;
        let value = attribute.normalized_value(XmlVersion::Implicit1_0)?;
        match attribute.key.into_inner() {
            "office:value" => return Ok(Some(Data::Float(value.parse()?))),
            "office:date-value" => return Ok(Some(Data::DateTimeIso(value.into_owned()))),
            "office:boolean-value" => return Ok(Some(Data::Bool(value.eq_ignore_ascii_case("true")))),
            // A formula that has failed states an empty string, and has its error as text.
            "office:string-value" | "office:time-value" if !value.is_empty() => {
                return Ok(Some(Data::String(value.into_owned())));
            }
            "office:value-type" => has_type = true,
            _ => {}
        }
    }
    Ok((!has_type).then_some(Data::Empty))
}

/// Reads to the end of a cell, and returns its text without comments and drawings.
fn text(xml: &mut Xml<impl Read>) -> anyhow::Result<String> {
    let mut text = String::new();
    loop {
        match xml.next()? {
            Event::Text(part) => text.push_str(&part.xml10_content()),
            Event::CData(part) => text.push_str(&part.xml10_content()),
            Event::GeneralRef(name) => text.push_str(&unescape(&format!("&{};", &*name))?),
            Event::Start(tag) => match tag.name().into_inner() {
                name if name == "office:annotation" || name.starts_with("draw:") => skip_element(xml)?,
                "text:p" | "text:line-break" if !text.is_empty() => text.push('\n'),
                "text:tab" => text.push('\t'),
                "text:s" => {
                    let room = SPACED_TEXT_BYTES_MAX.saturating_sub(text.len()).max(1);
                    text.push_str(&" ".repeat(room.min(count(&tag, "text:c")? as usize)));
                }
                _ => {}
            },
            Event::End(tag) if CELLS.contains(&tag.name().into_inner()) => return Ok(text),
            Event::Eof => bail!("it is cut off"),
            _ => {}
        }
    }
}

/// Reads to the end of the element that has just begun.
fn skip_element(xml: &mut Xml<impl Read>) -> anyhow::Result<()> {
    let mut depth = 1_usize;
    while depth > 0 {
        match xml.next()? {
            Event::Start(_) => depth += 1,
            Event::End(_) => depth -= 1,
            Event::Eof => bail!("it is cut off"),
            _ => {}
        }
    }
    Ok(())
}

/// How often an element is repeated.
fn count(tag: &BytesStart<'_>, name: &str) -> anyhow::Result<u32> {
    attribute(tag, name)?.map_or(Ok(1), |count| count.parse().with_context(|| format!("`{name}` is no count")))
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> anyhow::Result<Option<String>> {
    let Some(attribute) = tag.try_get_attribute(name)? else { return Ok(None) };
    Ok(Some(attribute.normalized_value(XmlVersion::Implicit1_0)?.into_owned()))
}
