//! Reads the text of a formula into a tree. It knows no kinds: `check` resolves the names.
//!
//! There is no separate lexer, since the meaning of `-` and `/` depends on the place: both may be part of a device's name.

use std::ops::Range;
use std::time::Duration;

use kvarter_conventions::parse_duration;

use super::expression::Operator;
use super::unit::Unit;
use super::{FormulaError, TEXT_BYTES_MAX};

/// Bounds the recursion of the parser and of all that follows the tree.
const DEPTH_MAX: usize = 24;
const KEYWORDS: [&str; 10] = ["and", "or", "not", "if", "then", "else", "for", "of", "in", "where"];

/// The operators of each level of precedence, the loosest first. Within a level, a longer sign precedes its prefix.
const LEVELS: [&[(&str, Operator)]; 5] = [
    &[("or", Operator::Or)],
    &[("and", Operator::And)],
    &[
        ("==", Operator::Equal),
        ("=", Operator::Equal),
        ("!=", Operator::Unequal),
        ("<=", Operator::AtMost),
        (">=", Operator::AtLeast),
        ("<", Operator::Less),
        (">", Operator::Greater),
    ],
    &[("+", Operator::Add), ("-", Operator::Subtract)],
    &[("*", Operator::Multiply), ("/", Operator::Divide)],
];
const COMPARISON_LEVEL: usize = 2;

/// A part of the text, with its range of bytes.
#[derive(Clone, Debug)]
pub(super) struct Word<'t> {
    pub(super) text: &'t str,
    pub(super) span: Range<usize>,
}

#[derive(Debug)]
pub(super) struct Node<'t> {
    pub(super) form: Form<'t>,
    pub(super) span: Range<usize>,
}

#[derive(Debug)]
pub(super) enum Form<'t> {
    Number(f64, Option<Unit>),
    Duration(Duration),
    Text(&'t str),
    /// `attribute`, `reference.attribute` or `device.attribute`.
    Name {
        owner: Option<Word<'t>>,
        attribute: Word<'t>,
    },
    Negative(Box<Node<'t>>),
    Not(Box<Node<'t>>),
    Binary(Operator, Box<[Node<'t>; 2]>),
    If(Box<[Node<'t>; 3]>),
    Call(Word<'t>, Vec<Node<'t>>),
    Total(Word<'t>, Box<Node<'t>>, Box<Members<'t>>),
    Lasting(Box<Node<'t>>, Duration),
}

/// `of KIND in DISTRICT where KEY = VALUE, at least 90%`
#[derive(Debug)]
pub(super) struct Members<'t> {
    pub(super) kind: Word<'t>,
    pub(super) district: Option<Word<'t>>,
    /// A value of `None` stands for `this`.
    pub(super) conditions: Vec<(Word<'t>, Option<&'t str>)>,
    pub(super) share: f64,
}

pub(super) fn parse(text: &str) -> Result<Node<'_>, FormulaError> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(FormulaError::whole(format!("a formula has at most {TEXT_BYTES_MAX} bytes")));
    }
    let mut parser = Parser { text, at: 0, depth: 0 };
    let node = parser.formula()?;
    parser.skip_spaces();
    if parser.rest().is_empty() { Ok(node) } else { Err(parser.unexpected("an operator, or the end")) }
}

impl<'t> Node<'t> {
    /// The part before the dot of each name that has one, in the order of the text.
    pub(super) fn owners(&self) -> Vec<&Word<'t>> {
        match &self.form {
            Form::Number(..) | Form::Duration(_) | Form::Text(_) => Vec::new(),
            Form::Name { owner, .. } => owner.iter().collect(),
            Form::Negative(inner) | Form::Not(inner) | Form::Total(_, inner, _) | Form::Lasting(inner, _) => {
                inner.owners()
            }
            Form::Binary(_, parts) => parts.iter().flat_map(Self::owners).collect(),
            Form::If(parts) => parts.iter().flat_map(Self::owners).collect(),
            Form::Call(_, parts) => parts.iter().flat_map(Self::owners).collect(),
        }
    }
}

struct Parser<'t> {
    text: &'t str,
    at: usize,
    depth: usize,
}

type Parsed<'t> = Result<Node<'t>, FormulaError>;

impl<'t> Parser<'t> {
    fn formula(&mut self) -> Parsed<'t> {
        let condition = self.nested(|parser| parser.level(0))?;
        if !self.take("for") {
            return Ok(condition);
        }
        let Node { form: Form::Duration(length), .. } = self.number()? else {
            return Err(self.since(condition.span.end, "`for` needs a time, such as 90s, 5m or 24h"));
        };
        Ok(self.node(condition.span.start, Form::Lasting(Box::new(condition), length)))
    }

    fn level(&mut self, level: usize) -> Parsed<'t> {
        let Some(operators) = LEVELS.get(level) else { return self.operand() };
        let start = self.skip_spaces();
        if level == COMPARISON_LEVEL && self.take("not") {
            let inner = self.nested(|parser| parser.level(level))?;
            return Ok(self.node(start, Form::Not(Box::new(inner))));
        }
        let mut left = self.level(level + 1)?;
        while let Some((_, operator)) = operators.iter().find(|(sign, _)| self.take(sign)) {
            let right = self.level(level + 1)?;
            left = self.node(start, Form::Binary(*operator, Box::new([left, right])));
        }
        Ok(left)
    }

    fn operand(&mut self) -> Parsed<'t> {
        let start = self.skip_spaces();
        if let Some(name) = self.dotted_name() {
            return Ok(name);
        }
        if self.take("(") {
            let inner = self.formula()?;
            self.expect(")")?;
            return Ok(self.node(start, inner.form));
        }
        if self.take("-") {
            let inner = self.nested(Self::operand)?;
            return Ok(self.node(start, Form::Negative(Box::new(inner))));
        }
        if self.take("if") {
            let condition = self.formula()?;
            self.expect("then")?;
            let then = self.nested(|parser| parser.level(0))?;
            self.expect("else")?;
            let otherwise = self.nested(|parser| parser.level(0))?;
            return Ok(self.node(start, Form::If(Box::new([condition, then, otherwise]))));
        }
        if let Some(text) = self.quoted()? {
            return Ok(self.node(start, Form::Text(text)));
        }
        if self.rest().starts_with(|first: char| first.is_ascii_digit()) {
            return self.number();
        }
        let name = self.word(is_of_name, "a name or a number")?;
        if self.take("(") {
            return self.call(name);
        }
        Ok(self.node(start, Form::Name { owner: None, attribute: name }))
    }

    fn dotted_name(&mut self) -> Option<Node<'t>> {
        let start = self.at;
        let owner = self.prefix(is_of_device);
        let after_dot = self.rest()[owner.len()..].strip_prefix('.')?;
        let is_name = owner.starts_with(|first: char| first.is_ascii_alphanumeric())
            && after_dot.starts_with(|first: char| first.is_ascii_alphabetic());
        if !is_name {
            return None;
        }
        let owner = self.advance(owner.len());
        self.at += 1;
        let attribute = self.advance(self.prefix(is_of_name).len());
        Some(self.node(start, Form::Name { owner: Some(owner), attribute }))
    }

    /// A number with an optional unit in brackets, or a time such as `5m`.
    fn number(&mut self) -> Parsed<'t> {
        let Word { text, span } = self.word(|sign| sign.is_alphanumeric() || sign == '.', "a number")?;
        let Some(number) = text.parse::<f64>().ok().filter(|number| number.is_finite()) else {
            let problem = "this is neither a number nor a time such as 5m; a unit stands in brackets, as in `1.8 [m]`";
            let length = parse_duration(text).map_err(|_shape| FormulaError::at(&span, problem))?;
            return Ok(Node { form: Form::Duration(length), span });
        };
        if self.rest().strip_prefix(',').is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit())) {
            return Err(self.since(span.start, "write a decimal point, or a space after the comma"));
        }
        let mut unit = None;
        if self.take("[") {
            let symbol = self.word(|sign| sign != ']', "a unit")?;
            unit = Some(Unit::parse(symbol.text).map_err(|problem| FormulaError::at(&symbol.span, problem))?);
            self.expect("]")?;
        }
        Ok(self.node(span.start, Form::Number(number, unit)))
    }

    fn call(&mut self, function: Word<'t>) -> Parsed<'t> {
        let start = function.span.start;
        let first = self.formula()?;
        let form = if self.take("of") {
            Form::Total(function, Box::new(first), Box::new(self.members()?))
        } else {
            let mut arguments = vec![first];
            while self.take(",") {
                arguments.push(self.formula()?);
            }
            Form::Call(function, arguments)
        };
        self.expect(")")?;
        Ok(self.node(start, form))
    }

    fn members(&mut self) -> Result<Members<'t>, FormulaError> {
        let kind = self.word(is_of_name, "a kind")?;
        let district = self.take("in").then(|| self.word(is_of_device, "a district")).transpose()?;
        let mut members = Members { kind, district, conditions: Vec::new(), share: 1.0 };
        let mut has_condition = self.take("where");
        while has_condition {
            let key = self.word(is_of_name, "a label or a reference")?;
            self.expect("=")?;
            let value = match self.quoted()? {
                Some(text) => Some(text),
                None if self.take("this") => None,
                None => Some(self.word(is_of_device, "`this`, or the value of a label")?.text),
            };
            members.conditions.push((key, value));
            has_condition = self.take("and");
        }
        if self.take(",") {
            self.expect("at")?;
            self.expect("least")?;
            let Node { form, span } = self.number()?;
            self.expect("%")?;
            members.share = match form {
                Form::Number(percent, None) if percent > 0.0 && percent <= 100.0 => percent / 100.0,
                _ => return Err(FormulaError::at(&span, "the share must be above 0 % and at most 100 %")),
            };
        }
        Ok(members)
    }

    fn quoted(&mut self) -> Result<Option<&'t str>, FormulaError> {
        let start = self.skip_spaces();
        let Some(quote) = self.rest().chars().next().filter(|first| ['"', '\''].contains(first)) else {
            return Ok(None);
        };
        let Some((text, _)) = self.rest()[1..].split_once(quote) else {
            return Err(FormulaError::at(&(start..self.text.len()), "the closing quotation mark is missing"));
        };
        self.at += text.len() + 2;
        Ok(Some(text))
    }

    fn nested(&mut self, parse: impl FnOnce(&mut Self) -> Parsed<'t>) -> Parsed<'t> {
        if self.depth == DEPTH_MAX {
            return Err(self.since(self.at, &format!("a formula has at most {DEPTH_MAX} levels of nesting")));
        }
        self.depth += 1;
        let node = parse(self);
        self.depth -= 1;
        node
    }

    fn word(&mut self, is_part: fn(char) -> bool, expected: &str) -> Result<Word<'t>, FormulaError> {
        self.skip_spaces();
        let word = self.prefix(is_part);
        if word.is_empty() || is_keyword(word) {
            return Err(self.unexpected(expected));
        }
        Ok(self.advance(word.len()))
    }

    /// Skips `token` if it comes next. Keywords may have any letter case.
    fn take(&mut self, token: &str) -> bool {
        let rest = self.rest().trim_start();
        let is_next = if token.starts_with(is_of_name) {
            rest.split(|sign| !is_of_name(sign)).next().is_some_and(|word| word.eq_ignore_ascii_case(token))
        } else {
            rest.starts_with(token)
        };
        if is_next {
            self.at = self.skip_spaces() + token.len();
        }
        is_next
    }

    fn expect(&mut self, token: &str) -> Result<(), FormulaError> {
        if self.take(token) { Ok(()) } else { Err(self.unexpected(&format!("`{token}`"))) }
    }

    fn unexpected(&mut self, expected: &str) -> FormulaError {
        let start = self.skip_spaces();
        let Some(next) = self.rest().chars().next() else {
            return FormulaError::at(&(start..start), format!("the formula ends here, but needs {expected}"));
        };
        let found = &self.rest()[..self.prefix(is_of_name).len().max(next.len_utf8())];
        FormulaError::at(&(start..start + found.len()), format!("expected {expected}, but found `{found}`"))
    }

    fn since(&self, start: usize, problem: &str) -> FormulaError {
        FormulaError::at(&(start..self.at), problem)
    }

    fn node(&self, start: usize, form: Form<'t>) -> Node<'t> {
        Node { form, span: start..self.at }
    }

    fn prefix(&self, is_part: fn(char) -> bool) -> &'t str {
        self.rest().split(|sign| !is_part(sign)).next().unwrap_or_default()
    }

    fn advance(&mut self, bytes: usize) -> Word<'t> {
        let span = self.at..self.at + bytes;
        self.at = span.end;
        Word { text: &self.text[span.clone()], span }
    }

    fn skip_spaces(&mut self) -> usize {
        self.at = self.text.len() - self.rest().trim_start().len();
        self.at
    }

    fn rest(&self) -> &'t str {
        &self.text[self.at..]
    }
}

pub(super) fn is_keyword(word: &str) -> bool {
    KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(word))
}

fn is_of_name(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || sign == '_'
}

fn is_of_device(sign: char) -> bool {
    is_of_name(sign) || sign == '-' || sign == '/'
}
