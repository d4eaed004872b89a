//! Tests that one failed value does not affect the other values of its controller.

use super::*;

/// The instance of the analog input that fails.
const FAILED: u8 = 2;
const NUMBER: [u8; 2] = [0x21, 5];
/// A real number of three bytes.
const DAMAGED: [u8; 4] = [0x43, 0, 0, 0];

impl Received {
    /// The identifiers of the objects, each followed by the rest of its part of the request.
    fn objects(&self) -> impl Iterator<Item = &[u8]> {
        self.body.chunks(9)
    }

    fn has_failed_object(&self) -> bool {
        self.objects().any(|object| object[4] == FAILED)
    }

    /// Answers a read of present values. `failed` is the value of the failed object, and `None` an empty list of results.
    fn values(&self, failed: Option<&[u8]>) -> Vec<u8> {
        let value = |object: &[u8]| if object[4] == FAILED { failed } else { Some(&NUMBER[..]) };
        if self.service == 12 {
            return self.value(value(&self.body).unwrap());
        }
        let results = self.objects().flat_map(|object| {
            let result = value(object).map(|value| [&[0x29, 85, 0x4e], value, &[0x4f]].concat());
            [&object[..6], &result.unwrap_or_default(), &[0x1f]].concat()
        });
        [0x30, self.id, 14].into_iter().chain(results).collect()
    }
}

async fn poll(controller: &Controller) -> Result<Vec<Content>, RequestError> {
    controller.read(&[1, FAILED, 3, 4].map(value_of)).await
}

fn all_but_one(failed: Content) -> Vec<Content> {
    let sound = || Ok(vec![Value::Unsigned(5)]);
    vec![sound(), failed, sound(), sound()]
}

/// Polls twice, and returns the number of requests in the second poll.
async fn check(answer: impl Fn(&Received) -> Option<Vec<u8>>, refusal: Refusal) -> usize {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    assert_eq!(device.serving(&answer, poll(&controller)).await, Ok(all_but_one(Err(refusal))));
    let mut requests = 0;
    let counting = |request: &Received| {
        requests += 1;
        answer(request)
    };
    assert_eq!(device.serving(counting, poll(&controller)).await, Ok(all_but_one(Err(refusal))));

    skip(21 * LONG).await;
    let repaired = device.serving(|request| Some(request.values(Some(&NUMBER))), poll(&controller)).await;
    assert_eq!(repaired, Ok(all_but_one(Ok(vec![Value::Unsigned(5)]))));
    requests
}

#[tokio::test]
async fn an_empty_list_of_results_makes_only_its_object_unknown() {
    assert_eq!(check(|request| Some(request.values(None)), Refusal::NO_SUCH_OBJECT).await, 1);
}

#[tokio::test]
async fn a_value_that_cannot_be_decoded_spoils_no_other() {
    check(|request| Some(request.values(Some(&DAMAGED))), Refusal::Damaged(DecodeError::WrongLength)).await;
}

#[tokio::test]
async fn a_value_that_makes_the_controller_refuse_whole_requests_spoils_no_other() {
    // The errors are `device-busy` and `operational-problem`.
    for code in [3, 25] {
        let answer = |it: &Received| Some(if it.has_failed_object() { it.error(0, code) } else { it.values(None) });
        check(answer, Refusal::Error { class: 0, code: code.into() }).await;
    }
}

#[tokio::test]
async fn a_value_that_is_not_answered_in_time_spoils_no_other_and_does_not_delay_the_next_poll() {
    let answer = |request: &Received| (!request.has_failed_object()).then(|| request.values(None));
    assert_eq!(check(answer, Refusal::Unanswered).await, 2);
}

#[tokio::test]
async fn a_slow_value_is_found_even_if_it_blocks_the_controller_for_two_timeouts() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    let mut polls = Vec::new();
    for _ in 0..3 {
        let mut is_blocked = false;
        let answer = |request: &Received| {
            is_blocked |= request.has_failed_object();
            (!is_blocked).then(|| request.values(None))
        };
        polls.push(device.serving(answer, poll(&controller)).await);
    }
    assert_eq!(polls.pop(), Some(Ok(all_but_one(Err(Refusal::Unanswered)))));
}

#[tokio::test]
async fn no_value_is_blamed_for_the_silence_of_a_whole_controller() {
    let device = Device::start().await;
    let controller = client().await.controller(&device.address(""), LONG);
    for _ in 0..3 {
        assert_eq!(device.serving(|_| None, poll(&controller)).await, Err(RequestError::NoAnswer));
    }
    let back = device.serving(|request| Some(request.values(Some(&NUMBER))), poll(&controller)).await;
    assert_eq!(back, Ok(all_but_one(Ok(vec![Value::Unsigned(5)]))));
}
