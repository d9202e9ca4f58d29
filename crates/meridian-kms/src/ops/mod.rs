//! One file for each operation: what it promises, `plan`, and for a writing operation
//! `Change` and `apply`. The dispatch follows from the operation table.

pub mod cancel_key_deletion;
pub mod connect_custom_key_store;
pub mod create_alias;
pub mod create_custom_key_store;
pub mod create_grant;
pub mod create_key;
pub mod decapsulate;
pub mod decrypt;
pub mod delete_alias;
pub mod delete_custom_key_store;
pub mod delete_imported_key_material;
pub mod derive_shared_secret;
pub mod describe_custom_key_stores;
pub mod describe_key;
pub mod disable_key;
pub mod disable_key_rotation;
pub mod disconnect_custom_key_store;
pub mod enable_key;
pub mod enable_key_rotation;
pub mod encapsulate;
pub mod encrypt;
pub mod generate_data_key;
pub mod generate_data_key_pair;
pub mod generate_data_key_pair_without_plaintext;
pub mod generate_data_key_without_plaintext;
pub mod generate_mac;
pub mod generate_random;
pub mod get_key_last_usage;
pub mod get_key_policy;
pub mod get_key_rotation_status;
pub mod get_parameters_for_import;
pub mod get_public_key;
pub mod import_key_material;
pub mod list_aliases;
pub mod list_grants;
pub mod list_key_policies;
pub mod list_key_rotations;
pub mod list_keys;
pub mod list_resource_tags;
pub mod list_retirable_grants;
pub mod put_key_policy;
pub mod re_encrypt;
pub mod replicate_key;
pub mod retire_grant;
pub mod revoke_grant;
pub mod rotate_key_on_demand;
pub mod schedule_key_deletion;
pub mod sign;
pub mod tag_resource;
pub mod untag_resource;
pub mod update_alias;
pub mod update_custom_key_store;
pub mod update_key_description;
pub mod update_primary_region;
pub mod verify;
pub mod verify_mac;

use serde::{Deserialize, Serialize};

use crate::error::KmsError;
use crate::region::Region;
use crate::request::{Context, Halt, Operation, Planned, Request, Response};

macro_rules! define_dispatch {
    (
        reads { $($r_mod:ident $r_op:ident $r_req:ident $r_res:ident,)* }
        writes { $($w_mod:ident $w_op:ident $w_req:ident $w_res:ident,)* }
    ) => {
        /// What a client's request changes.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum RequestChange { $($w_op($w_mod::Change),)* }

        impl RequestChange {
            pub(crate) fn operation(&self) -> Operation {
                match self {
                    $(RequestChange::$w_op(_) => Operation::$w_op,)*
                }
            }
        }

        /// Plans a request by its operation.
        pub(crate) fn plan(
            region: &Region,
            cx: &mut Context<'_>,
            request: &Request,
        ) -> Result<Planned<RequestChange, Response>, Halt> {
            Ok(match request {
                $(Request::$r_op(request) => {
                    Planned::Reply(Response::$r_op($r_mod::plan(region, cx, request)?))
                })*
                $(Request::$w_op(request) => match $w_mod::plan(region, cx, request)? {
                    Planned::Reply(it) => Planned::Reply(Response::$w_op(it)),
                    Planned::Commit(it) => Planned::Commit(RequestChange::$w_op(it)),
                },)*
            })
        }

        /// Applies a planned request and answers it.
        pub(crate) fn apply(
            region: &mut Region,
            change: &RequestChange,
        ) -> Result<Response, KmsError> {
            match change {
                $(RequestChange::$w_op(change) => {
                    $w_mod::apply(region, change).map(Response::$w_op)
                })*
            }
        }
    };
}

meridian_proto::for_each_operation!(define_dispatch);
