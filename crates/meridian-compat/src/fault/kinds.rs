//! The table of old fault kinds, and the translation in both directions that follows from it.

use meridian_proto::FaultKind;
use meridian_proto::v1::delay::Distribution;
use meridian_proto::v1::fault::Effect;
use serde_json::{Map, Value, json};

/// An old kind of fault.
struct Kind {
    /// Its member in JSON. With spaces for underscores, it is its label in metrics.
    name: &'static str,
    /// The current place and effect.
    place: &'static str,
    effect: &'static str,
    /// Its own member that says how much, and the effect's member that does so now.
    amount: Option<(&'static str, &'static str)>,
}

const fn kind(name: &'static str, place: &'static str, effect: &'static str) -> Kind {
    Kind {
        name,
        place,
        effect,
        amount: None,
    }
}

impl Kind {
    const fn with(self, old: &'static str, new: &'static str) -> Kind {
        Kind {
            amount: Some((old, new)),
            ..self
        }
    }
}

/// Where two kinds have the same place and effect, the general one comes first.
static KINDS: [Kind; 28] = [
    kind("link_cut", "link", "cut"),
    kind("link_flap", "link", "cut"),
    kind("link_delay", "link", "delay"),
    kind("link_reorder", "link", "delay").with("spread_ms", "by_ms"),
    kind("link_loss", "link", "lose"),
    kind("link_duplicate", "link", "repeat"),
    kind("link_hold", "link", "pause"),
    kind("link_bandwidth", "link", "bandwidth").with("bytes_per_s", "bytes_per_s"),
    kind("node_cut", "node", "cut"),
    kind("node_crash", "node", "crash"),
    kind("node_pause", "node", "pause"),
    kind("node_replace", "node", "replace"),
    kind("node_slow_start", "node", "slow_start").with("delay_ms", "by_ms"),
    kind("clock_skew", "node", "skew_clock").with("skew_ms", "by_ms"),
    kind("clock_freeze", "node", "stop_clock"),
    kind("disk_slow", "node", "slow_disk").with("delay_ms", "by_ms"),
    kind("disk_full", "node", "fill_disk"),
    kind("disk_flush_fails", "node", "fail_flush"),
    kind("stale_reads", "region", "stale").with("lag_ms", "by_ms"),
    kind("stale_reads", "node", "stale").with("lag_ms", "by_ms"),
    kind("tokens_expire", "region", "expire_tokens").with("older_than_ms", "older_than_ms"),
    kind("refuse", "calls", "refuse").with("code", "code"),
    kind("lose_answer", "calls", "lose"),
    kind("slow_answer", "calls", "delay").with("delay_ms", "by_ms"),
    kind("reset", "calls", "reset"),
    kind("stretch", "keys", "stretch"),
    kind("material_hold", "keys", "hold_material"),
    kind("material_expire", "keys", "expire_material"),
];

/// The old kind of a current fault.
fn find(place: &str, effect: &str, is_periodic: bool, is_even: bool) -> Option<&'static Kind> {
    let mut kinds = KINDS.iter();
    kinds.rfind(|kind| match kind.name {
        _ if (kind.place, kind.effect) != (place, effect) => false,
        "link_flap" => is_periodic,
        "link_reorder" => is_even,
        _ => true,
    })
}

fn find_by_json(fault: &Value) -> Option<&'static Kind> {
    let has = |member| fault.get(member).is_some();
    let kind = KINDS.iter().find(|it| has(it.place) && has(it.effect))?;
    let is_even = fault["delay"]["distribution"] == "EVEN";
    find(kind.place, kind.effect, has("period_ms"), is_even)
}

fn label(kind: &Kind, is_constant: bool) -> String {
    match kind.name {
        "link_delay" if !is_constant => "link jitter".to_owned(),
        name => name.replace('_', " "),
    }
}

/// The label that a fault had in `fired` and in `meridian_faults_fired_total`, if it had another.
pub fn old_label(kind: &FaultKind, effect: &Effect, is_periodic: bool) -> Option<String> {
    let distribution = match effect {
        Effect::Delay(delay) => delay.distribution(),
        _ => Distribution::Constant,
    };
    let is_even = distribution == Distribution::Even;
    let old = find(kind.place, kind.effect, is_periodic, is_even)?;
    Some(label(old, distribution == Distribution::Constant)).filter(|label| label != kind.name)
}

/// The old label of a current fault in JSON.
pub(crate) fn old_label_of_json(fault: &Value) -> Option<String> {
    let is_constant = fault["delay"].get("distribution").is_none();
    Some(label(find_by_json(fault)?, is_constant))
}

/// The members of an object that have these names and a value.
fn pick(object: &Value, names: &[&str]) -> Map<String, Value> {
    let member = |name: &&str| Some(((*name).to_owned(), object.get(name)?.clone()));
    let members = names.iter().filter_map(member);
    members.filter(|(_, value)| !value.is_null()).collect()
}

/// Translates an old fault whose names are in snake case and whose defaults are written out.
pub(crate) fn upgrade_canonical(fault: &Value) -> Option<Value> {
    let kind = KINDS.iter().find(|kind| fault.get(kind.name).is_some())?;
    let old = &fault[kind.name];
    let mut new = pick(fault, &["id", "duration_ms"]);
    new.extend(pick(old, &["probability", "period_ms"]));
    new.extend(pick(&old["calls"], &["probability", "every"]));

    let node_name = |at: &Value| Some(format!("{}/{}", at["region"].as_str()?, at["node"]));
    let (place, at) = match kind.place {
        "link" => ("link", old["link"].clone()),
        "node" => ("node", json!(node_name(&old["node"]))),
        "region" if old["node"].is_number() => ("node", json!(node_name(old))),
        "region" => ("region", old["region"].clone()),
        "calls" if old["calls"].is_null() => ("calls", Value::Null),
        "calls" => {
            let members = ["region", "operation", "key_id", "account"];
            ("calls", pick(&old["calls"], &members).into())
        }
        _ => {
            let members = ["region", "key_id", "key_material_id"];
            ("keys", pick(old, &members).into())
        }
    };
    if !at.is_null() {
        new.insert(place.to_owned(), at);
    }

    let mut effect = json!({});
    if let Some((from, to)) = kind.amount {
        effect[to] = old[from].clone();
    }
    let without =
        |prefix, name: &Value| json!(name.as_str().and_then(|it| it.strip_prefix(prefix)));
    match kind.name {
        "link_delay" => effect = upgrade_delay(old),
        "link_reorder" => effect["distribution"] = "EVEN".into(),
        "stretch" => effect["phase"] = without("PHASE_", &old["phase"]),
        "stale_reads" if old["property"] != "PROPERTY_UNSPECIFIED" => {
            effect["part"] = without("PROPERTY_", &old["property"]);
        }
        _ => {}
    }
    new.insert(kind.effect.to_owned(), effect);
    Some(new.into())
}

fn upgrade_delay(old: &Value) -> Value {
    let mut delay = if let Some(it) = old.get("normal") {
        json!({"by_ms": it["mean_ms"], "distribution": "NORMAL", "deviation_ms": it["deviation_ms"]})
    } else if let Some(it) = old.get("log_normal") {
        json!({"by_ms": it["median_ms"], "distribution": "LOG_NORMAL"})
    } else if let Some(it) = old.get("pareto") {
        json!({"by_ms": it["least_ms"], "distribution": "PARETO", "max_ms": it["most_ms"]})
    } else {
        json!({"by_ms": old["constant_ms"]})
    };
    // A delay of zero was allowed.
    if delay["by_ms"] == 0 {
        delay["by_ms"] = 1.into();
        if old.get("normal").is_none() {
            delay["max_ms"] = 0.into();
        }
    }
    delay
}

/// The old member of a current fault: its name and its own members.
pub(super) fn downgrade(fault: &Value) -> Option<(&'static str, Map<String, Value>)> {
    let kind = find_by_json(fault)?;
    let (at, effect) = (&fault[kind.place], &fault[kind.effect]);
    let probability = fault.get("probability").cloned().unwrap_or(json!(1.0));
    let mut old = match kind.place {
        "link" | "region" | "calls" => json!({kind.place: at}),
        "node" => {
            let (region, id) = at.as_str()?.split_once('/')?;
            let node = json!({"region": region, "node": id.parse::<u64>().ok()?});
            match kind.name {
                "stale_reads" => node,
                _ => json!({"node": node}),
            }
        }
        _ => at.clone(),
    };
    if let Some((to, from)) = kind.amount
        && let Some(amount) = effect.get(from)
    {
        old[to] = amount.clone();
    }
    if kind.place == "calls" {
        old["calls"]["probability"] = probability.clone();
        old["calls"]["every"] = fault.get("every").cloned().unwrap_or(json!(1));
    }
    match kind.name {
        "link_flap" => old["period_ms"] = fault["period_ms"].clone(),
        "link_loss" | "link_duplicate" => old["probability"] = probability,
        "link_delay" => {
            let (name, delay) = downgrade_delay(effect);
            old[name] = delay;
        }
        "stale_reads" => {
            old["probability"] = probability;
            if let Some(part) = effect["part"].as_str() {
                old["property"] = format!("PROPERTY_{part}").into();
            }
        }
        _ => {}
    }
    Some((kind.name, old.as_object()?.clone()))
}

fn downgrade_delay(delay: &Value) -> (&'static str, Value) {
    let by_ms = delay["by_ms"].as_u64().unwrap_or_default();
    let max_ms = delay["max_ms"].as_u64();
    match delay["distribution"].as_str() {
        Some("NORMAL") => {
            let deviation_ms = delay["deviation_ms"].as_u64().unwrap_or(by_ms / 2);
            let normal = json!({"mean_ms": by_ms, "deviation_ms": deviation_ms});
            ("normal", normal)
        }
        Some("LOG_NORMAL") => ("log_normal", json!({"median_ms": by_ms})),
        Some("PARETO") => {
            let most_ms = max_ms.unwrap_or(by_ms.saturating_mul(100));
            ("pareto", json!({"least_ms": by_ms, "most_ms": most_ms}))
        }
        _ => ("constant_ms", by_ms.min(max_ms.unwrap_or(by_ms)).into()),
    }
}
