//! Sends requests to one state of a region, and reads the key as a client sees it.

use std::sync::Arc;

use bytes::Bytes;
use meridian_chaos::Staleness;
use meridian_crypto::MaterialId;
use meridian_kms::{
    Change, KeyRef, KeyState, Plan, PlanAnswers, PreflightAnswer, Region, Response,
};
use meridian_proto::v1::{DecryptRequest, EncryptRequest, GetKeyPolicyRequest};
use meridian_scenario::Call;

use super::bit_set::BitSet;
use super::step::{KEY, REGIONS, Request, index};
use crate::dice::{Dice, Stream};
use crate::world::World;

/// Material numbers are below this.
pub(super) const MATERIALS: u8 = 32;
const NODE: usize = 0;
const PLAINTEXT: &[u8] = b"a secret";

/// What WatchKeySet, GetKeyPolicy and Encrypt respond in one region.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct View {
    /// The index of the key state in [`KeyState::ALL`], if the region has the key.
    pub state: Option<usize>,
    pub is_primary: bool,
    pub replicas: BitSet,
    /// At the primary: the replicas that it does not know to hold the pending material.
    pub lacking: BitSet,
    pub listed: BitSet,
    pub imported: BitSet,
    pub expired: BitSet,
    pub pending: BitSet,
    pub current: Option<u8>,
    pub is_rotating: bool,
    pub rotating_to: Option<u8>,
    pub rotations: i32,
    /// The material of a successful Encrypt.
    pub encrypts_with: Option<u8>,
    /// The region that the key policy was written for. The default policy is that of the first.
    pub policy: u8,
}

impl View {
    pub fn key_state(&self) -> Option<KeyState> {
        self.state.map(|it| KeyState::ALL[it])
    }
}

pub(super) struct Client {
    /// Has the secrets of each region, and plans requests as a node does.
    pub world: World,
    pub key: KeyRef,
    /// By material number.
    pub material_ids: Vec<MaterialId>,
    ciphertexts: Vec<Option<Bytes>>,
}

impl Client {
    pub fn new(mut world: World) -> Client {
        world.rotation_takes_ms = 0;
        let key = world.stage.bindings.key(KEY).expect("the scenario has it");
        let ids = (0..MATERIALS).map(|it| world.material_id(0, &key, it.into()));
        Client {
            material_ids: ids.collect(),
            ciphertexts: vec![None; MATERIALS.into()],
            world,
            key,
        }
    }

    pub fn number(&self, material_id: &str) -> u8 {
        let id = material_id.parse().ok();
        let number = self.material_ids.iter().position(|it| Some(*it) == id);
        number.expect("the search has imported every material") as u8
    }

    /// Sends the next requests to this state. Returns the region's index.
    fn connect(&mut self, state: &Region) -> usize {
        let region = usize::from(index(state.name().as_str()));
        let group = &mut self.world.groups[region];
        group.nodes[NODE].own = Some(Arc::new(state.clone()));
        group.nodes[NODE].clock.take();
        // Equal requests seal material to equal bytes.
        group.entropy = Dice::new(0, Stream::Region(region));
        region
    }

    /// The change that a request leads to, unless it is refused. `target` is the key state in the
    /// other region that it names.
    pub fn plan(
        &mut self,
        state: &Region,
        request: Request,
        target: Option<KeyState>,
    ) -> Option<Change> {
        let region = self.connect(state);
        let call: Call = serde_json::from_value(request.call()).expect("it is a call");
        let mut planned = self.world.plan_of(region, &call, None).ok()?;
        if matches!(call, Call::Import { .. }) {
            let Ok(Response::GetParametersForImport(parameters)) =
                self.world.answer_now(region, NODE, &planned.request)
            else {
                return None;
            };
            planned = self
                .world
                .plan_of(region, &call, parameters.import_token)
                .ok()?;
        }
        let answers = PlanAnswers {
            region: Some(PreflightAnswer {
                state: target,
                ..PreflightAnswer::default()
            }),
            ..PlanAnswers::default()
        };
        match self.world.plan(
            (region, NODE),
            &planned.request,
            None,
            &Staleness::default(),
            &answers,
        ) {
            Ok(Plan::Commit(change)) => Some(change),
            _ => None,
        }
    }

    fn read(&mut self, state: &Region, request: &meridian_kms::Request) -> Option<Response> {
        let region = self.connect(state);
        self.world.answer_now(region, NODE, request).ok()
    }

    pub fn view(&mut self, state: &Region) -> View {
        let watched = state.key_set_state(&self.key);
        let rotating_to = watched
            .rotation
            .as_ref()
            .and_then(|it| it.key_material_id.as_ref());
        let mut view = View {
            state: KeyState::ALL
                .iter()
                .position(|it| it.name() == watched.key_state),
            is_primary: watched.role == "PRIMARY",
            current: watched
                .current_key_material_id
                .as_ref()
                .map(|it| self.number(it)),
            is_rotating: watched.rotation.is_some(),
            rotating_to: rotating_to.map(|it| self.number(it)),
            rotations: watched.on_demand_rotations(),
            encrypts_with: self.encrypt(state),
            policy: self.policy(state).unwrap_or_default(),
            ..View::default()
        };
        for material in &watched.materials {
            let number = self.number(&material.key_material_id);
            view.listed.insert(number);
            match material.import_state() {
                "IMPORTED" => view.imported.insert(number),
                "EXPIRED" => view.expired.insert(number),
                _ => {}
            }
            if material.key_material_state.starts_with("PENDING") {
                view.pending.insert(number);
            }
        }
        for member in watched.members.iter().filter(|it| !it.is_primary) {
            let mut held = member.held_key_material_ids.iter();
            view.replicas.insert(index(&member.region));
            if !held.any(|it| view.pending.contains(self.number(it))) {
                view.lacking.insert(index(&member.region));
            }
        }
        view
    }

    fn policy(&mut self, state: &Region) -> Option<u8> {
        let request = GetKeyPolicyRequest {
            key_id: Some(self.key.id.to_string()),
            ..Default::default()
        };
        let Response::GetKeyPolicy(response) =
            self.read(state, &meridian_kms::Request::GetKeyPolicy(request))?
        else {
            return None;
        };
        REGIONS
            .into_iter()
            .find(|it| response.policy().contains(it))
            .map(index)
    }

    fn encrypt(&mut self, state: &Region) -> Option<u8> {
        let request = EncryptRequest {
            key_id: Some(self.key.id.to_string()),
            plaintext: Some(PLAINTEXT.to_vec().into()),
            ..Default::default()
        };
        let Response::Encrypt(response) =
            self.read(state, &meridian_kms::Request::Encrypt(request))?
        else {
            return None;
        };
        let ciphertext = response.ciphertext_blob?;
        let number = self.number(&meridian_crypto::parse(&ciphertext)?.material_id.to_string());
        self.ciphertexts[usize::from(number)].get_or_insert(ciphertext);
        Some(number)
    }

    /// Whether the region decrypts the first ciphertext that any region made with this material.
    pub fn decrypts(&mut self, state: &Region, material: u8) -> bool {
        let request = DecryptRequest {
            ciphertext_blob: self.ciphertexts[usize::from(material)].clone(),
            ..Default::default()
        };
        let response = self.read(state, &meridian_kms::Request::Decrypt(request));
        matches!(response, Some(Response::Decrypt(it)) if it.plaintext.as_deref() == Some(PLAINTEXT))
    }
}
