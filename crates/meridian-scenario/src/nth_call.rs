//! One of the calls that an application makes, such as `eu-west-1:Encrypt#3`.

use std::fmt;
use std::str::FromStr;

use meridian_chaos::Service;
use meridian_input::number::whole;
use meridian_kms::RegionName;
use meridian_kms::iam::GET_CALLER_IDENTITY;
use schemars::JsonSchema;
use serde::Deserialize;

/// The Nth call of an operation, in one region or in all regions together:
/// `[REGION:]OPERATION[#N]`. Retries are not counted.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String")]
pub struct NthCall {
    /// Any when left out.
    pub region: Option<RegionName>,
    /// An operation of KMS, STS or IAM.
    pub operation: String,
    /// Counted from 1.
    pub number: usize,
}

impl NthCall {
    /// Is a call of this operation in this region one of those that are counted?
    pub fn counts(&self, region: &RegionName, operation: &str) -> bool {
        let here = self.region.as_ref().is_none_or(|it| it == region);
        here && self.operation == operation
    }
}

/// Counts an application's requests up to the one that triggers a step or a test fault.
pub struct CallCounter {
    wanted: NthCall,
    counted: usize,
}

impl CallCounter {
    pub fn new(wanted: NthCall) -> CallCounter {
        CallCounter { wanted, counted: 0 }
    }

    pub fn waits_for(&self, region: &RegionName, operation: &str) -> bool {
        self.counted < self.wanted.number && self.wanted.counts(region, operation)
    }

    /// Takes a request that is no retry. Returns whether it is the trigger.
    pub fn count(&mut self, region: &RegionName, operation: &str) -> bool {
        let is_counted = self.waits_for(region, operation);
        self.counted += usize::from(is_counted);
        is_counted && self.counted == self.wanted.number
    }
}

pub(crate) fn check_trigger(operation: &str) -> Result<(), String> {
    match Service::of_operation(operation) {
        None => Err(format!(
            "AWS KMS has no operation {operation:?}, nor has STS or IAM"
        )),
        Some(_) if operation == GET_CALLER_IDENTITY => Err(format!(
            "{operation} cannot be a trigger; to affect it, use a fault with --operation {operation}"
        )),
        Some(_) => Ok(()),
    }
}

impl fmt::Display for NthCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(region) = &self.region {
            write!(f, "{region}:")?;
        }
        f.write_str(&self.operation)?;
        match self.number {
            1 => Ok(()),
            more => write!(f, "#{more}"),
        }
    }
}

impl FromStr for NthCall {
    type Err = String;

    fn from_str(text: &str) -> Result<NthCall, String> {
        let (region, rest) = match text.split_once(':') {
            Some((region, rest)) => (Some(region.trim()), rest),
            None => (None, text),
        };
        let (operation, number) = rest.split_once('#').unwrap_or((rest, "1"));
        let (operation, number) = (operation.trim(), whole(number, 1..=usize::MAX).ok());
        Ok(NthCall {
            region: region
                .map(|name| {
                    name.parse()
                        .map_err(|_| format!("{name:?} is not a region name"))
                })
                .transpose()?,
            operation: check_trigger(operation).map(|()| operation.to_owned())?,
            number: number.ok_or_else(|| format!("{text:?} needs a number from 1 after #"))?,
        })
    }
}

impl TryFrom<String> for NthCall {
    type Error = String;

    fn try_from(text: String) -> Result<NthCall, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_read_as_it_is_shown() {
        for text in ["Encrypt", "ReplicateKey#2", "eu-west-1:Decrypt#13"] {
            assert_eq!(text.parse::<NthCall>().unwrap().to_string(), text);
        }
        for wrong in ["Dance", "Encrypt#0", "Encrypt#x", "no region:Encrypt"] {
            assert!(wrong.parse::<NthCall>().is_err(), "{wrong}");
        }
    }
}
