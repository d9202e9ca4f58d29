//! The service `meridian.v1.Chaos`: faults, the clock and verdicts.

use std::time::Duration;

use meridian_proto::v1::*;
use prost::Message as _;
use tonic::Request;

use crate::call_failed::CallFailed;
use crate::cluster::{CALL_TIMEOUT, Cluster, decoded};

/// A verdict decrypts every ciphertext in every region, and a skip may rotate every key.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(3600);

/// Defines a method per chaos call.
macro_rules! chaos_calls {
    ($($(#[$doc:meta])* $method:ident: $operation:literal $request:ident -> $response:ident within $timeout:expr;)*) => {
        impl Cluster {
            $($(#[$doc])*
            pub async fn $method(&self, message: $request) -> Result<$response, CallFailed> {
                let answer = match &self.local_chaos {
                    Some(local) => {
                        let answer = local.$method(Request::new(message)).await;
                        answer.map(tonic::Response::into_inner)
                    }
                    None => {
                        let path = concat!("/meridian.v1.Chaos/", $operation);
                        let message = message.encode_to_vec().into();
                        decoded(self.administer(path, message, $timeout).await)
                    }
                };
                answer.map_err(|status| CallFailed::new($operation, "", &status))
            })*
        }
    };
}

chaos_calls! {
    /// Makes a fault active.
    add_fault: "AddFault" AddFaultRequest -> AddFaultResponse within CALL_TIMEOUT;
    /// Ends one fault.
    remove_fault: "RemoveFault" RemoveFaultRequest -> RemoveFaultResponse within CALL_TIMEOUT;
    /// Ends all faults.
    clear_faults: "ClearFaults" ClearFaultsRequest -> ClearFaultsResponse within CALL_TIMEOUT;
    /// Replaces the faults of the last profile by those of another.
    set_profile: "SetProfile" SetProfileRequest -> ListFaultsResponse within CALL_TIMEOUT;
    /// The active faults.
    list_faults: "ListFaults" ListFaultsRequest -> ListFaultsResponse within CALL_TIMEOUT;
    /// Moves the time of every region forward.
    advance_clock: "AdvanceClock" AdvanceClockRequest -> AdvanceClockResponse within CALL_TIMEOUT;
    /// Lets time pass for the whole cluster.
    skip_time: "SkipTime" SkipTimeRequest -> SkipTimeResponse within VERDICT_TIMEOUT;
    /// The time of every region.
    get_clock: "GetClock" GetClockRequest -> GetClockResponse within CALL_TIMEOUT;
    /// What the judge says of a cluster that records itself: waits for it to come
    /// to rest.
    get_verdict: "GetVerdict" GetVerdictRequest -> Verdict within VERDICT_TIMEOUT;
}
