//! Converts the value of `--fault` to a scenario step.

use meridian_kms::{Operation, RegionName};
use meridian_scenario::fault_syntax::{ShortAction, ShortFault};
use meridian_scenario::{Action, Call, Expectation, Span, Step, Trigger};

/// The key name in a step that stands for the key of the call which triggered the step.
pub(crate) const TRIGGERING_KEY: &str = "the key of the call";

/// A scenario step, with the text that it was parsed from.
#[derive(Clone, Debug)]
pub struct FaultStep {
    pub text: String,
    pub(crate) step: Step,
}

impl FaultStep {
    /// # Errors
    /// What is wrong with the text.
    pub fn parse(text: &str) -> Result<FaultStep, String> {
        let ShortFault {
            action,
            at,
            before,
            lasting,
        } = ShortFault::parse(text)?;
        let trigger = before.map_or(Trigger::At(at.unwrap_or_default()), Trigger::Before);
        let action = match action {
            ShortAction::Call(operation, words) => call(operation, &words, &trigger)?,
            ShortAction::Fault(fault) => Action::Fault {
                fault: *fault,
                lasting,
            },
        };
        let step = Step {
            name: String::new(),
            trigger,
            delay: Span::default(),
            action,
            say: None,
        };
        let text = text.to_owned();
        Ok(FaultStep { text, step })
    }
}

/// Another client calls an operation on the key that the application is about to use.
fn call(operation: Operation, words: &[String], trigger: &Trigger) -> Result<Action, String> {
    let name = operation.name();
    let [region] = words else {
        return Err(format!(
            "{name} takes only a region, such as {name} us-east-1"
        ));
    };
    if !matches!(trigger, Trigger::Before(_)) {
        return Err(format!(
            "{name} needs a call to take the key from, such as {name} {region} at Encrypt"
        ));
    }
    if region.parse::<RegionName>().is_err() {
        return Err(format!("{region:?} is not a region name"));
    }
    Ok(Action::Call {
        region: region.clone(),
        node: None,
        call: Call::Other {
            operation: name.to_owned(),
            key: Some(TRIGGERING_KEY.to_owned()),
            input: serde_json::Map::new(),
        },
        expect: Expectation::Ok,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Step, String> {
        FaultStep::parse(text).map(|it| it.step)
    }

    #[test]
    fn an_operation_becomes_a_call_of_another_client() {
        let step = parse("DisableKey eu-west-1 at Encrypt#2").unwrap();
        assert!(matches!(&step.trigger, Trigger::Before(call) if call.number == 2));
        assert_eq!(step.action.regions(), ["eu-west-1"]);
        let error = |text: &str| parse(text).unwrap_err();
        assert!(error("DisableKey eu-west-1").contains("needs a call"));
        assert!(error("DisableKey at Encrypt").contains("only a region"));
    }
}
