//! Reads many properties in as few requests as the controller can take.
//!
//! A controller does not say how much it can answer at once. A request that it aborts is halved, and the smaller size is
//! remembered. A single property is read with ReadProperty, so halving also ends in the one service that every device has.
//!
//! One slow or damaged value makes its whole request fail. If the controller still answers otherwise, `suspects.rs` keeps
//! that value apart, and only its content is an error.

use std::time::Duration;

use tokio::time::Instant;

use super::{Content, Controller, RequestError};
use crate::address::Address;
use crate::object::ObjectId;
use crate::property::{Property, Reference};
use crate::refusal::Refusal;
use crate::request::Request;
use crate::tag::DecodeError;
use crate::value::{StatusFlags, Value};

/// The request for so many properties fits into one message on IP, and so do the values and flags of half as many points.
const BATCH_MAX: usize = 100;
/// The batch limit for the 480 bytes of an MS/TP network, whose router may silently drop a longer message.
const ROUTED_BATCH_MAX: usize = 36;
/// A smaller size is forgotten after this time, since a passing overload may have caused it.
const REMEMBERED_FOR: Duration = Duration::from_secs(3600);
/// The most elements of an array that are read one by one.
const ELEMENTS_MAX: u32 = 100_000;

/// An object's present value.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    pub value: Value,
    /// The status flags, which are all clear for the few objects that have no flags.
    pub flags: StatusFlags,
}

/// What is known about the number of properties that a controller takes in one request.
#[derive(Clone, Copy, Default)]
pub(super) struct BatchSize {
    /// The limit, and when it was found.
    reduced: Option<(usize, Instant)>,
    /// The largest request that has been answered.
    proven: usize,
}

impl BatchSize {
    fn limit(self, address: &Address) -> usize {
        match self.reduced {
            Some((limit, found)) if found.elapsed() < REMEMBERED_FOR => limit,
            _ if address.remote.is_some() => ROUTED_BATCH_MAX,
            _ => BATCH_MAX,
        }
    }
}

impl Reading {
    /// The two properties that make a reading.
    pub fn references(object: ObjectId) -> [Reference; 2] {
        [Property::PRESENT_VALUE.of(object), Property::STATUS_FLAGS.of(object)]
    }

    /// Takes the contents of [`Reading::references`]. A value whose flags exist but cannot be read is an error.
    pub fn new(value: Content, flags: Content) -> Result<Self, RequestError> {
        let value = <[Value; 1]>::try_from(value?).map_or(Value::Other, |[value]| value);
        let flags = match flags {
            Ok(values) => StatusFlags::new(&values).ok_or(RequestError::Malformed(DecodeError::UnexpectedTag))?,
            Err(refusal) if refusal.is_unknown_property() => StatusFlags::default(),
            Err(refusal) => return Err(refusal.into()),
        };
        Ok(Self { value, flags })
    }
}

impl Controller {
    /// Returns one content for each reference. An array that does not fit into one message is read by index.
    pub async fn read(&self, references: &[Reference]) -> Result<Vec<Content>, RequestError> {
        let mut contents = self.read_in_batches(references).await?;
        for (reference, content) in references.iter().zip(&mut contents) {
            if reference.is_whole_array() && content.as_ref().is_err_and(|refusal| !refusal.is_about_a_point()) {
                *content = self.read_by_index(*reference).await?;
            }
        }
        Ok(contents)
    }

    pub async fn read_one(&self, reference: Reference) -> Result<Content, RequestError> {
        Ok(self.read(&[reference]).await?.pop().expect("each reference has a content"))
    }

    async fn read_by_index(&self, array: Reference) -> Result<Content, RequestError> {
        let length = self.read_in_batches(&[array.element(0)]).await?.pop().expect("each reference has a content");
        let length = match length.as_deref() {
            Ok([Value::Unsigned(length)]) => u32::try_from(*length).ok().filter(|it| *it <= ELEMENTS_MAX),
            Ok(_) => None,
            Err(refusal) => return Ok(Err(*refusal)),
        };
        let Some(length) = length else { return Ok(Err(Refusal::Damaged(DecodeError::WrongLength))) };
        let elements: Vec<_> = (1..=length).map(|index| array.element(index)).collect();
        let contents: Result<Vec<_>, _> = self.read_in_batches(&elements).await?.into_iter().collect();
        Ok(contents.map(|values| values.concat()))
    }

    async fn read_in_batches(&self, references: &[Reference]) -> Result<Vec<Content>, RequestError> {
        if self.session.is_failing.get() && self.write.is_none() {
            self.session.is_failing.set(!self.is_responsive().await);
        }
        let mut contents = Vec::with_capacity(references.len());
        // Some controllers refuse a whole request because of one unknown object. This limit narrows that object down.
        let mut narrowed = BATCH_MAX;
        let reduced_before = self.session.batch_size.get().reduced;
        while contents.len() < references.len() {
            let batch = self.next_batch(&references[contents.len()..], narrowed);
            if let [reference] = batch {
                let content = self.read_alone(*reference).await?;
                if content.is_err() {
                    narrowed = BATCH_MAX;
                }
                // One property has caused the refusals, so they say nothing about the size of other requests.
                if content.as_ref().is_err_and(|refusal| refusal.may_be_about_size()) {
                    self.session.batch_size.update(|size| BatchSize { reduced: reduced_before, ..size });
                }
                contents.push(content);
                continue;
            }
            match self.exchange(Request::ReadMultiple(batch.to_vec())).await {
                Ok(answered) => {
                    self.session.is_failing.set(false);
                    self.session.batch_size.update(|size| BatchSize { proven: size.proven.max(batch.len()), ..size });
                    contents.extend(answered);
                }
                Err(RequestError::Refused(refusal)) if refusal.is_about_a_point() => narrowed = batch.len() / 2,
                Err(RequestError::Refused(refusal)) if refusal.is_unknown_service() => self.reduce(1),
                Err(RequestError::Refused(refusal)) if refusal.may_be_about_size() => self.reduce(batch.len() / 2),
                Err(error) => self.isolate(batch, error).await?,
            }
        }
        Ok(contents)
    }

    /// Returns as many of the first `references` as one request may have. A suspect is alone in its request.
    fn next_batch<'a>(&self, references: &'a [Reference], size_max: usize) -> &'a [Reference] {
        let suspects = self.session.suspects.borrow();
        let now = Instant::now();
        let size_max = size_max.min(self.session.batch_size.get().limit(&self.address));
        let is_sound =
            |reference: &&Reference| !suspects.contains(**reference) && !suspects.is_paused(**reference, now);
        &references[..references.iter().take(size_max).take_while(is_sound).count().max(1)]
    }

    fn reduce(&self, limit: usize) {
        self.session.batch_size.update(|size| BatchSize { reduced: Some((limit, Instant::now())), ..size });
    }

    async fn read_alone(&self, reference: Reference) -> Result<Content, RequestError> {
        if self.write.is_none() && self.session.suspects.borrow().is_paused(reference, Instant::now()) {
            return Ok(Err(Refusal::Unanswered));
        }
        let error = match self.read_single(reference).await {
            Ok(content) => {
                self.session.is_failing.set(false);
                self.session.suspects.borrow_mut().remove(reference);
                return Ok(content);
            }
            Err(error) => error,
        };
        self.isolate(&[reference], error).await?;
        Ok(Err(match error {
            RequestError::Refused(refusal) => refusal,
            RequestError::Malformed(error) => Refusal::Damaged(error),
            _ => Refusal::Unanswered,
        }))
    }

    /// Makes suspects of a `batch` that has failed with `error`. Returns the error if the controller fails as a whole.
    async fn isolate(&self, batch: &[Reference], error: RequestError) -> Result<(), RequestError> {
        // Some devices and routers silently drop long requests.
        let may_be_too_long =
            error == RequestError::NoAnswer && batch.len() > self.session.batch_size.get().proven.max(1);
        let is_about_the_route = matches!(
            error,
            RequestError::NotSent(_) | RequestError::OtherPort(_) | RequestError::Refused(Refusal::Router { .. })
        );
        // A write needs each property that it reads, and a release must not be delayed.
        let is_hopeless_write = self.write.is_some() && !may_be_too_long;
        if is_about_the_route || is_hopeless_write || self.session.is_failing.replace(true) {
            return Err(error);
        }
        if may_be_too_long {
            self.reduce(batch.len() / 2);
        }
        // The suspects are noted first, since a slow value may keep the controller from answering the next request too.
        self.session.suspects.borrow_mut().note_failure(batch, error, self.timeout, Instant::now());
        self.session.is_failing.set(!self.is_responsive().await);
        if self.session.is_failing.get() { Err(error) } else { Ok(()) }
    }

    pub(super) async fn read_single(&self, reference: Reference) -> Result<Content, RequestError> {
        match self.exchange(Request::Read(reference)).await {
            Ok(mut contents) => Ok(contents.pop().expect("the answer echoes the request")),
            Err(RequestError::Refused(refusal)) if !refusal.is_about_all_requests() => Ok(Err(refusal)),
            Err(error) => Err(error),
        }
    }
}
