//! Applications with one habit each, and those that only look alike.

use meridian_judge::History;
use meridian_judge::history::{HistoryEvent, Invoked, Manner, Returned};
use meridian_kms::{KeyRef, Operation};

use crate::Application;

/// An application while it calls.
struct Calls(History);

impl Calls {
    fn new() -> Calls {
        let regions = ["us-east-1", "eu-west-1"].map(|name| name.parse().unwrap());
        Calls(History {
            regions: regions.to_vec(),
            seen: Vec::new(),
        })
    }

    /// Calls with this body, which is refused with a code or answered.
    fn call(&mut self, operation: Operation, manner: Manner, code: Option<&str>) -> &mut Calls {
        let call = self.0.seen.len() as u64;
        let key = KeyRef {
            account: "111122223333".parse().unwrap(),
            id: "mrk-00000000000000000000000000000001".parse().unwrap(),
        };
        self.0.seen.push(HistoryEvent::Invoke(Invoked {
            at_ms: 0,
            call,
            client: 0,
            region: 0,
            node: 0,
            operation,
            invocation: None,
            key: Some(key),
            description: None,
            alias: None,
            to: None,
            ciphertext: None,
            bytes: None,
            cut_off: false,
            as_of_ms: None,
            manner: Some(manner),
        }));
        self.0.seen.push(match code {
            None => HistoryEvent::Ok(Returned {
                call,
                ..Returned::default()
            }),
            Some(code) => HistoryEvent::Fail {
                at_ms: 0,
                call,
                code: code.into(),
                by_fault: false,
                sound: true,
            },
        });
        self
    }

    fn habits(&self) -> Vec<String> {
        let habits = Application::of(&self.0).habits;
        habits.into_iter().map(|it| it.seen).collect()
    }
}

/// Names the key by its alias.
fn plain() -> Manner {
    Manner {
        key_name: Some("alias/orders".into()),
        ..Manner::default()
    }
}

const NONE: [&str; 0] = [];

#[test]
fn a_context_is_missed_where_other_ciphertexts_have_one() {
    let mut calls = Calls::new();
    calls.call(Operation::Encrypt, plain(), None);
    calls.call(Operation::GenerateDataKey, plain(), None);
    assert_eq!(calls.habits(), NONE);
    let with_context = Manner {
        has_context: true,
        ..plain()
    };
    calls.call(Operation::Encrypt, with_context, None);
    let seen = "2 of 3 ciphertexts under alias/orders have no encryption context";
    assert_eq!(calls.habits(), [seen]);
}

#[test]
fn a_key_is_missed_where_other_calls_name_it() {
    let mut calls = Calls::new();
    calls.call(Operation::Decrypt, Manner::default(), None);
    assert_eq!(calls.habits(), NONE);
    calls.call(Operation::Decrypt, plain(), None);
    let seen = "1 of 2 Decrypt requests for alias/orders have no KeyId";
    assert_eq!(calls.habits(), [seen]);
}

#[test]
fn data_in_pieces_is_told_from_small_secrets() {
    let (mut large, mut small) = (Calls::new(), Calls::new());
    for _ in 0..3 {
        let of_length = |length| Manner {
            plaintext_length: Some(length),
            ..plain()
        };
        large.call(Operation::Encrypt, of_length(4096), None);
        small.call(Operation::Encrypt, of_length(40), None);
    }
    assert_eq!(small.habits(), NONE);
    let seen = "3 Encrypt requests for alias/orders have 4096 bytes each";
    assert_eq!(large.habits(), [seen]);
}

#[test]
fn a_key_may_be_described_now_and_then_but_not_before_each_use() {
    let mut calls = Calls::new();
    for _ in 0..3 {
        calls.call(Operation::DescribeKey, plain(), None);
        calls.call(Operation::Encrypt, plain(), None);
    }
    let seen = "DescribeKey is called before each of 3 uses of alias/orders";
    assert_eq!(calls.habits(), [seen]);
    calls.call(Operation::Encrypt, plain(), None);
    assert_eq!(calls.habits(), NONE);
}

#[test]
fn who_is_throttled_has_to_try_again() {
    let mut calls = Calls::new();
    calls.call(Operation::Encrypt, plain(), Some("ThrottlingException"));
    let seen = "Encrypt in us-east-1 is not retried after ThrottlingException";
    assert_eq!(calls.habits(), [seen]);
    calls.call(Operation::Encrypt, plain(), None);
    assert_eq!(calls.habits(), NONE);
}

#[test]
fn only_the_same_request_is_repeated_in_vain() {
    let (mut same, mut others, mut waits) = (Calls::new(), Calls::new(), Calls::new());
    for number in 0..3 {
        let code = Some("InvalidCiphertextException");
        let another = Manner {
            request: number.to_string(),
            ..plain()
        };
        same.call(Operation::Decrypt, plain(), code);
        others.call(Operation::Decrypt, another, code);
        // A new alias takes its time.
        waits.call(Operation::DescribeKey, plain(), Some("NotFoundException"));
    }
    assert_eq!((others.habits(), waits.habits()), (vec![], vec![]));
    let seen = "the same Decrypt was sent 3 times to us-east-1, and failed each time with \
                InvalidCiphertextException";
    assert_eq!(same.habits(), [seen]);
}

#[test]
fn an_arn_is_for_its_own_region() {
    let named = |region: &str| Manner {
        key_name: Some(format!("arn:aws:kms:{region}:111122223333:alias/orders")),
        ..Manner::default()
    };
    let mut calls = Calls::new();
    calls.call(Operation::Encrypt, named("us-east-1"), None);
    assert_eq!(calls.habits(), NONE);
    let code = Some("NotFoundException");
    calls.call(Operation::Encrypt, named("eu-west-1"), code);
    let seen = "Encrypt in us-east-1 uses a key ARN of eu-west-1";
    assert_eq!(calls.habits(), [seen]);
}
