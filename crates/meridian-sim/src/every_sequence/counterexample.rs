//! A sequence that violates a guarantee, in words and as a scenario.
//!
//! The scenario gives each step a time slot, and cuts every link except in the slots in which it
//! delivers a message. A delayed message leaves in an extra slot, over a link that is slow enough.

use std::fmt::Write as _;

use meridian_scenario::Scenario;
use serde_json::{Value, json};

use super::cluster::Cluster;
use super::expectations::Failure;
use super::regions::Regions;
use super::step::{Event, KEY, REGIONS, Request, Step, name};

/// Longer than a sender's timeout and its pause before a retry.
const SLOT_MS: usize = 8000;
/// Enough for UpdatePrimaryRegion to ask the other region.
const PREFLIGHT_MS: usize = 300;

pub struct Counterexample {
    /// The name of the guarantee.
    pub guarantee: &'static str,
    pub what: String,
    /// The requests that lead to the initial state, in words.
    pub setup: Vec<String>,
    /// The steps from there, in words.
    pub path: Vec<String>,
    /// The text of a scenario file, which fails under `meridian scenario run --simulate`.
    pub scenario: String,
}

impl Counterexample {
    pub(super) fn new(
        failure: Failure,
        mut cluster: Cluster,
        (setup, path): (&[Step], &[Step]),
        regions: &mut Regions,
    ) -> Counterexample {
        let path = [path, &failure.further_steps].concat();
        // The regions first exchange their greetings.
        let mut timeline = Timeline {
            now_ms: SLOT_MS,
            ..Timeline::default()
        };
        for step in setup {
            cluster.take(*step, regions);
            if let Event::Request(request) = step.event {
                timeline.call(step.region, request);
                timeline.now_ms += SLOT_MS;
            }
        }
        timeline.play(cluster, &path, regions);
        for check in failure.checks {
            timeline.add(check);
            timeline.now_ms += 1000;
        }
        timeline.add(json!({"heal": "all"}));
        let requests = setup.iter().filter(|it| it.event.is_operation());
        Counterexample {
            guarantee: failure.guarantee,
            scenario: timeline.text(regions.count, &failure.what),
            what: failure.what,
            setup: requests.map(|it| words(*it, regions)).collect(),
            path: path.iter().map(|it| words(*it, regions)).collect(),
        }
    }
}

/// The scenario whose key every sequence starts from.
pub(super) fn root_scenario(regions: u8) -> Scenario {
    let mut timeline = Timeline::default();
    timeline.add(json!({"show": KEY}));
    meridian_scenario::read(&timeline.text(regions, "")).expect("it is a scenario")
}

fn words(step: Step, regions: &Regions) -> String {
    let what = match step.event {
        Event::Request(request) => request.words(),
        Event::Expire(material) => format!("M{material} expires"),
        Event::BackUp => "save a backup".into(),
        Event::Restore => "restore the backup".into(),
        Event::RotationEnds => "the rotation's time is over".into(),
        Event::DeletionWindowEnds => "the deletion window ends".into(),
        Event::Receive(from) => format!("a message from {} arrives", name(from)),
        Event::ReceiveLate(it) => format!(
            "a delayed message from {} arrives",
            name(regions.message(it).from)
        ),
    };
    format!("{}: {what}", name(step.region))
}

#[derive(Default)]
struct Timeline {
    /// Each with its time.
    steps: Vec<(usize, Value)>,
    now_ms: usize,
    /// The faults that are active, each with its step.
    active: Vec<(Value, usize)>,
}

impl Timeline {
    fn add(&mut self, step: Value) {
        self.steps.push((self.now_ms, step));
    }

    fn call(&mut self, region: u8, request: Request) {
        self.add(json!({"region": name(region), "call": request.call()}));
    }

    /// Ends and starts faults, so that these are the active ones.
    fn set_faults(&mut self, faults: Vec<Value>) {
        for (_, step) in self.active.extract_if(.., |(it, _)| !faults.contains(it)) {
            let (start_ms, step) = &mut self.steps[step];
            step["for"] = format!("{}ms", self.now_ms - *start_ms).into();
        }
        for fault in faults {
            if self.active.iter().all(|(it, _)| *it != fault) {
                self.active.push((fault.clone(), self.steps.len()));
                self.add(json!({"fault": fault}));
            }
        }
    }

    fn play(&mut self, mut cluster: Cluster, path: &[Step], regions: &mut Regions) {
        // Only a restore depends on acknowledgements, which need the opposite link.
        let needs_acknowledgements = path.iter().any(|it| it.event == Event::Restore);
        let mut backups_ms = [0; REGIONS.len()];
        // Each delayed message that is in flight, with the step of its fault.
        let mut delayed: Vec<(u32, usize)> = Vec::new();
        for (index, &step) in path.iter().enumerate() {
            let (before, here) = (cluster.clone(), step.region);
            cluster.take(step, regions);
            for later in &path[index + 1..] {
                let Event::ReceiveLate(number) = later.event else {
                    continue;
                };
                let (from, to) = (regions.message(number).from, later.region);
                if before.outgoing(from, to, regions) == Some(number)
                    && cluster.outgoing(from, to, regions) != Some(number)
                {
                    self.set_faults(faults(&before, &[(from, to)], None, regions));
                    delayed.push((number, self.steps.len()));
                    self.add(
                        json!({"for": format!("{SLOT_MS}ms"), "fault": {"link": link(from, to)}}),
                    );
                    self.now_ms += SLOT_MS;
                }
            }
            let open = match step.event {
                Event::Receive(from) if needs_acknowledgements => vec![(from, here), (here, from)],
                Event::Receive(from) => vec![(from, here)],
                Event::ReceiveLate(number) => {
                    match delayed.iter().position(|(it, _)| *it == number) {
                        Some(index) => {
                            let (start_ms, fault) = &mut self.steps[delayed.remove(index).1];
                            fault["fault"]["delay"] = json!({"by_ms": self.now_ms - *start_ms});
                            Vec::new()
                        }
                        None => vec![(regions.message(number).from, here)],
                    }
                }
                _ => Vec::new(),
            };
            self.set_faults(faults(&cluster, &open, Some(step), regions));
            self.now_ms += 1000;
            let slot_ends_ms = self.now_ms + SLOT_MS;
            match step.event {
                Event::Request(request @ Request::MovePrimary(to)) => {
                    let mut during = faults(&cluster, &[(here, to), (to, here)], None, regions);
                    during.push(stretch(to, "UPDATING"));
                    self.set_faults(during);
                    self.call(here, request);
                    self.now_ms += PREFLIGHT_MS;
                    self.set_faults(faults(&cluster, &[], None, regions));
                }
                Event::Request(request) => self.call(here, request),
                Event::Expire(material) => {
                    let id = regions.client.material_ids[usize::from(material)];
                    let keys = json!({"region": name(here), "key_id": KEY, "key_material_id": id});
                    self.add(json!({"fault": {"keys": keys, "expire_material": {}}}));
                }
                Event::BackUp => backups_ms[usize::from(here)] = self.now_ms,
                Event::Restore => {
                    let age = json!({"by_ms": self.now_ms - backups_ms[usize::from(here)]});
                    self.add(
                        json!({"for": "1s", "fault": {"region": name(here), "put_back": age}}),
                    );
                }
                Event::DeletionWindowEnds => self.add(json!({"advance": "7d"})),
                Event::RotationEnds | Event::Receive(_) | Event::ReceiveLate(_) => {}
            }
            self.now_ms = slot_ends_ms;
        }
    }

    fn text(self, regions: u8, about: &str) -> String {
        let mut text = format!(
            "version: 1\nname: counterexample\nabout: {}\ntime_limit: 1h\n\
             topology: {{regions: [{}]}}\n\
             keys:\n  - {{name: {KEY}, origin: external, region: {}, materials: [1]}}\ntimeline:\n",
            Value::from(about),
            REGIONS[..regions.into()].join(", "),
            REGIONS[0],
        );
        for (at_ms, mut step) in self.steps {
            step["at"] = format!("{at_ms}ms").into();
            writeln!(text, "  - {}", flow_yaml(&step)).expect("a string takes any text");
        }
        text
    }
}

fn flow_yaml(value: &Value) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_".contains(it);
    match value {
        Value::Object(members) => {
            let members = members
                .iter()
                .map(|(name, it)| format!("{name}: {}", flow_yaml(it)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
        }
        Value::String(text) if text.chars().all(is_plain) => text.clone(),
        other => other.to_string(),
    }
}

fn link(from: u8, to: u8) -> Value {
    json!({"from": name(from), "to": name(to)})
}

fn stretch(region: u8, phase: &str) -> Value {
    json!({"keys": {"region": name(region)}, "stretch": {"phase": phase}})
}

/// The faults that let nothing happen by itself but this step, and messages on the `open` links.
fn faults(
    cluster: &Cluster,
    open: &[(u8, u8)],
    step: Option<Step>,
    regions: &Regions,
) -> Vec<Value> {
    let mut faults = Vec::new();
    for from in 0..regions.count {
        let cut = (0..regions.count).filter(|to| *to != from && !open.contains(&(from, *to)));
        faults.extend(cut.map(|to| json!({"link": link(from, to), "cut": {}})));
        let view = cluster.view(from, regions);
        if view.is_primary && view.is_rotating && step != Some(Event::RotationEnds.at(from)) {
            faults.push(stretch(from, "PREPARE"));
        }
    }
    faults
}
