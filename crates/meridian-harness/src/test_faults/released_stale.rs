//! The reads that the test fault `stale` affects. Saved scenarios count them in `skip` and `until`, so
//! this rule is part of their format and must not change. A hunt uses `hide`, which needs no rule.

use meridian_chaos::Part;
use meridian_kms::Operation;

use crate::trace::TracedRequest;

pub(super) fn affects(request: &TracedRequest, part: Part, write: &TracedRequest) -> bool {
    let Some(operation) = request.kms_operation().filter(|it| !it.is_write()) else {
        return false;
    };
    let reads_part = match part {
        // The alias may lead to another key than the request's, as with ReEncrypt.
        Part::Alias if request.by_alias => return request.region == write.region,
        Part::Alias => operation == Operation::ListAliases,
        Part::Tag => operation == Operation::ListResourceTags,
        Part::Whole => request.key.is_some() || operation == Operation::ListKeys,
        Part::Grants if operation == Operation::ListRetirableGrants => true,
        _ => request.key.is_some(),
    };
    reads_part && request.region == write.region && request.may_share_key_with(write)
}
