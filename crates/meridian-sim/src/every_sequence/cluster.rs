//! One state of the whole cluster, and the steps that lead on from it.
//!
//! A region sends its newest change until that is acknowledged, so a lost message needs no step. Every
//! earlier message stays in flight, and can arrive at any time and any number of times, for as long
//! as it would change its receiver.

use std::hash::{DefaultHasher, Hash as _};

use meridian_kms::KeyState;

use super::bit_set::BitSet;
use super::client::View;
use super::fingerprint::{VERSION, fingerprint};
use super::regions::{Input, Regions};
use super::step::{Event, REGIONS, Request, Step};

/// Regions that take more steps than this to get in sync never do.
const SETTLE_STEPS_MAX: usize = 200;

#[derive(Clone, Default)]
pub(super) struct Cluster {
    /// The state of each region.
    pub states: [u32; REGIONS.len()],
    pub backups: [Option<u32>; REGIONS.len()],
    /// Messages that their sender has stopped sending, in the order of their digests.
    pub in_flight: Vec<u32>,
    /// Regions that were restored since the cluster was last in sync.
    pub restoring: BitSet,
    restores: u8,
    /// In milliseconds. It moves only after a rotation gets its material, which is all the order that
    /// the protocol reads from it.
    clock: u8,
}

impl Cluster {
    /// The regions of the client's world, each with a new leader.
    pub fn new(regions: &mut Regions) -> Cluster {
        let mut cluster = Cluster::default();
        for region in 0..regions.count {
            let state = regions.client.world.groups[usize::from(region)]
                .agreed()
                .clone();
            cluster.states[usize::from(region)] = regions.add(state);
            cluster.apply(region, Input::Pad, regions);
            cluster.apply(region, Input::Tick(Some(0)), regions);
        }
        cluster
    }

    pub fn state(&self, region: u8) -> u32 {
        self.states[usize::from(region)]
    }

    pub fn view(&self, region: u8, regions: &Regions) -> View {
        regions.state(self.state(region)).view
    }

    pub fn outgoing(&self, from: u8, to: u8, regions: &Regions) -> Option<u32> {
        regions.state(self.state(from)).outgoing[usize::from(to)]
    }

    /// The message that arrives in a step.
    pub fn delivered_by(&self, step: Step, regions: &Regions) -> Option<u32> {
        match step.event {
            Event::Receive(from) => self.outgoing(from, step.region, regions),
            Event::ReceiveLate(message) => Some(message),
            _ => None,
        }
    }

    /// Whether a region's log may be compared with a backup's.
    fn may_revert(&self, region: u8) -> bool {
        self.backups[usize::from(region)].is_some() || self.restoring.contains(region)
    }

    /// Every operation on materials up to `newest`, and the import of one more. Many are refused.
    pub fn operations(&self, newest: u8, regions: &Regions) -> Vec<Step> {
        let mut steps = Vec::new();
        for region in 0..regions.count {
            let view = self.view(region, regions);
            let mut requests = vec![
                Request::Rotate,
                Request::ScheduleDeletion,
                Request::CancelDeletion,
            ];
            for material in 1..=newest + 1 {
                match view.listed.contains(material) {
                    true => requests.extend([
                        Request::ImportExisting(material),
                        Request::DeleteMaterial(material),
                    ]),
                    false => requests.push(Request::ImportNew(material)),
                }
            }
            for other in (0..regions.count).filter(|it| *it != region) {
                requests.extend([Request::Replicate(other), Request::MovePrimary(other)]);
            }
            steps.extend(requests.into_iter().map(|it| it.at(region)));
            // For permanent material, other regions cannot tell an expiry from a deletion.
            steps.extend(
                view.imported
                    .and(view.pending)
                    .iter()
                    .map(|it| Event::Expire(it).at(region)),
            );
            steps.extend([Event::BackUp.at(region), Event::Restore.at(region)]);
        }
        steps
    }

    /// What has to happen while the links work.
    pub fn due(&self, regions: &mut Regions) -> Vec<Step> {
        let mut steps = Vec::new();
        for region in 0..regions.count {
            let senders =
                (0..regions.count).filter(|it| self.outgoing(*it, region, regions).is_some());
            steps.extend(senders.map(|it| Event::Receive(it).at(region)));
            if self.view(region, regions).is_rotating
                && regions
                    .after(self.state(region), Input::RotationEnds, self.clock)
                    .is_some()
            {
                steps.push(Event::RotationEnds.at(region));
            }
        }
        steps
    }

    pub fn is_in_sync(&self, regions: &mut Regions) -> bool {
        self.in_flight.is_empty() && self.due(regions).is_empty()
    }

    /// What else may happen without a client.
    pub fn possible(&self, regions: &Regions) -> Vec<Step> {
        let mut late = self.in_flight.clone();
        let mut steps = Vec::new();
        for region in 0..regions.count {
            // A lost acknowledgement only causes a repetition, unless it would have revealed a restore.
            if self.may_revert(region) {
                late.extend(
                    (0..regions.count).filter_map(|from| self.outgoing(from, region, regions)),
                );
            }
            if self.view(region, regions).key_state() == Some(KeyState::PendingDeletion) {
                steps.push(Event::DeletionWindowEnds.at(region));
            }
        }
        steps.extend(
            late.into_iter()
                .map(|it| Event::ReceiveLate(it).at(regions.message(it).to)),
        );
        steps
    }

    /// The cluster after a step, unless that is refused.
    pub fn after(&self, step: Step, regions: &mut Regions) -> Option<Cluster> {
        let mut next = self.clone();
        next.take(step, regions)?;
        for from in 0..regions.count {
            let [old, new] = [self, &next].map(|it| regions.state(it.state(from)).outgoing);
            next.in_flight
                .extend(old.into_iter().filter(|it| !new.contains(it)).flatten());
        }
        let (states, clock) = (next.states, next.clock);
        next.in_flight.retain(|number| {
            let message = regions.message(*number);
            // A restore closes the region's connections.
            if step.event == Event::Restore && [message.from, message.to].contains(&step.region) {
                return false;
            }
            let receiver = states[usize::from(message.to)];
            let changed = regions.after(receiver, Input::Message(*number), clock);
            changed.is_some_and(|it| regions.state(it).digest != regions.state(receiver).digest)
        });
        next.in_flight
            .sort_by_key(|it| &regions.message(*it).digest);
        next.in_flight.dedup();
        if !next.restoring.is_empty() && next.is_in_sync(regions) {
            next.restoring = BitSet::default();
        }
        Some(next)
    }

    /// Takes a step, and loses the messages that it replaces.
    pub fn take(&mut self, Step { region, event }: Step, regions: &mut Regions) -> Option<()> {
        let input = match event {
            Event::Request(request) => Input::Request(
                request,
                request.target().and_then(|it| self.view(it, regions).state),
            ),
            Event::Expire(material) => Input::Expire(material),
            Event::RotationEnds => Input::RotationEnds,
            Event::DeletionWindowEnds => Input::DeletionWindowEnds,
            Event::Receive(_) | Event::ReceiveLate(_) => {
                Input::Message(self.delivered_by(event.at(region), regions)?)
            }
            Event::BackUp => {
                self.apply(region, Input::Pad, regions)?;
                self.backups[usize::from(region)] = Some(self.state(region));
                Input::Tick(None)
            }
            Event::Restore => {
                self.states[usize::from(region)] = self.backups[usize::from(region)]?;
                self.restoring.insert(region);
                self.restores += 1;
                Input::Tick(Some(self.restores))
            }
        };
        self.apply(region, input, regions)?;
        if let Event::Receive(from) = event {
            let response = regions.response(self.state(region), from);
            // The response of a region that may have been restored acknowledges nothing.
            self.apply(from, Input::Acknowledgement(response), regions);
        }
        Some(())
    }

    fn apply(&mut self, region: u8, input: Input, regions: &mut Regions) -> Option<()> {
        let before = self.view(region, regions);
        self.states[usize::from(region)] = regions.after(self.state(region), input, self.clock)?;
        let after = self.view(region, regions);
        if after.is_primary
            && after.rotating_to.is_some()
            && after.rotating_to != before.rotating_to
        {
            self.clock += 1;
        }
        Some(())
    }

    /// Takes the due steps in turn, until there are none. Returns whether that happens.
    pub fn settle(&mut self, regions: &mut Regions, taken: &mut Vec<Step>) -> bool {
        let limit = taken.len() + SETTLE_STEPS_MAX;
        while taken.len() < limit {
            let due = self.due(regions);
            if due.is_empty() {
                self.restoring = BitSet::default();
                return true;
            }
            taken.extend(
                due.into_iter()
                    .filter(|it| self.take(*it, regions).is_some()),
            );
        }
        false
    }

    /// The cluster without its backups and its old messages.
    pub fn regions_only(&self) -> Cluster {
        Cluster {
            backups: Default::default(),
            in_flight: Vec::new(),
            ..*self
        }
    }

    /// Equal for clusters that behave alike, if the `hasher` is equal too.
    pub fn fingerprint(&self, regions: &Regions, mut hasher: DefaultHasher) -> u64 {
        let states = self.states[..regions.count.into()]
            .iter()
            .chain(self.backups.iter().flatten());
        let mut parts: Vec<_> = states.map(|it| &regions.state(*it).digest).collect();
        let reverting = (0..regions.count).filter(|it| self.may_revert(*it));
        let bases = reverting.flat_map(|region| {
            let oldest = self.backups[usize::from(region)].unwrap_or(self.state(region));
            [region, VERSION].map(|kind| regions.state(oldest).digest.newest(kind))
        });
        let bases: Vec<u64> = bases.flatten().collect();
        parts.extend(self.in_flight.iter().map(|it| &regions.message(*it).digest));
        self.restoring.hash(&mut hasher);
        fingerprint(
            &parts,
            regions.now(self.clock).0.unsigned_abs(),
            &bases,
            hasher,
        )
    }
}
