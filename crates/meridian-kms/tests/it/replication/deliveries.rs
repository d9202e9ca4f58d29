//! What only a chosen order of deliveries shows: batches of facts that arrive late,
//! twice, out of order, or when the region has moved on. Every other story between
//! regions is a scenario in `meridian-sim/stories`.

use meridian_kms::Key;
use meridian_proto::v1::ReplicateKeyRequest;

use crate::fixture::{TestRegion, refusal, region};
use crate::replication::world::World;

const US: &str = "us-east-1";
const EU: &str = "eu-west-1";
const AP: &str = "ap-south-1";
const NEW: &str = "NEW_KEY_MATERIAL";
const EXISTING: &str = "EXISTING_KEY_MATERIAL";

fn generated(names: &[&'static str]) -> (World, String) {
    let mut world = World::new(names);
    let key = world.on(names[0], TestRegion::create_multi_region);
    for replica in &names[1..] {
        world.replicate(names[0], &key, replica).unwrap();
    }
    world.settle();
    (world, key)
}

/// A key as a region has it.
fn sees<'w>(world: &'w World, name: &str, key: &str) -> &'w Key {
    let it = world.region(name);
    it.region.key(&it.reference(key)).unwrap()
}

#[test]
fn late_facts_do_not_bring_a_deleted_replica_back() {
    let (mut world, key) = generated(&[US, EU]);
    world.on(US, |it| it.rotate(&key)).unwrap();
    world.push(US, EU);
    world.on(EU, |it| it.schedule_deletion(&key)).unwrap();
    world.on(EU, |it| it.pass_days(7));
    world.repeat(US, EU, 0);
    assert_eq!(world.on(EU, |it| it.state(&key)), "gone");
    world.exchange(EU, US);
    world.replicate(US, &key, EU).unwrap();
    world.push(US, EU);
    world.deliver(US, EU, 1);
    world.deliver(US, EU, 0);
    world.heal_and_judge();
    assert_eq!(world.on(EU, |it| it.state(&key)), "Enabled");
}

#[test]
fn a_new_leader_with_an_old_view_still_brings_all_material() {
    let (mut world, key) = generated(&[US, EU]);
    world.on(EU, |it| it.schedule_deletion(&key)).unwrap();
    world.settle();
    let old_view = world.region(EU).region.clone();
    world.pass_days(7);
    world.settle();
    world.replicate(US, &key, EU).unwrap();
    let batch = world.on(US, |it| {
        let peer = region(EU);
        it.region
            .outgoing(&peer, &it.vault, &mut it.entropy, |_| false)
            .unwrap()
    });
    world.on(EU, |it| {
        let facts = batch.facts.iter().map(Vec::as_slice);
        let (from, standing) = (region(US), batch.standing);
        let planned = old_view
            .plan_facts(&from, standing, facts, || None, &it.vault, &mut it.entropy)
            .unwrap();
        it.commit(planned);
    });
    assert_eq!(world.on(EU, |it| it.state(&key)), "Enabled");
    world.heal_and_judge();
}

#[test]
fn a_peer_that_was_away_gets_each_key_once_at_its_newest() {
    let (mut world, key) = generated(&[US, EU]);
    world.isolate(EU);
    for period in [90, 100, 110, 120] {
        world
            .on(US, |it| it.enable_rotation(&key, Some(period)))
            .unwrap();
    }
    assert_eq!(world.feed(US, EU).unwrap().len(), 1);
    world.heal();
    world.exchange(US, EU);
    let status = world.on(EU, |it| it.rotation_status(&key)).unwrap();
    assert_eq!(status.rotation_period_in_days, Some(120));
    world.heal_and_judge();
}

#[test]
fn a_batch_that_arrives_after_a_newer_one_changes_nothing() {
    let (mut world, key) = generated(&[US, EU]);
    world
        .on(US, |it| it.enable_rotation(&key, Some(90)))
        .unwrap();
    world.push(US, EU);
    world
        .on(US, |it| it.enable_rotation(&key, Some(200)))
        .unwrap();
    world.push(US, EU);
    assert_eq!(world.flying(US, EU), 2);
    world.deliver(US, EU, 1);
    world.repeat(US, EU, 0);
    world.deliver(US, EU, 0);
    let status = world.on(EU, |it| it.rotation_status(&key)).unwrap();
    assert_eq!(status.rotation_period_in_days, Some(200));
    world.heal_and_judge();
}

#[test]
fn a_report_that_arrives_after_a_newer_one_changes_nothing() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU]);
    let second = world.on(US, |it| it.import(&key, 2, NEW)).unwrap();
    world.settle();
    world.on(EU, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.push(EU, US);
    world
        .on(EU, |it| it.delete_material(&key, Some(&second)))
        .unwrap();
    world.push(EU, US);
    world.deliver(EU, US, 1);
    world.deliver(EU, US, 0);
    assert!(
        refusal(world.on(US, |it| it.rotate(&key))).contains("has not been imported"),
        "the replica holds it no more"
    );
    world.heal_and_judge();
}

#[test]
fn an_acknowledgement_that_is_lost_costs_a_repetition() {
    let (mut world, key) = generated(&[US, EU]);
    world.on(US, |it| it.enable_rotation(&key, None)).unwrap();
    world.push(US, EU);
    world.repeat(US, EU, 0);
    world.lose(US, EU, 0);
    assert!(world.push(US, EU), "it is still due");
    world.heal_and_judge();
}

#[test]
fn what_the_user_sees_of_a_key_set_says_what_is_missing() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    let waits = |world: &World, name: &str| {
        let it = world.region(name);
        it.region
            .key_set_state(&it.reference(&key))
            .next_rotation_waits_for
    };
    assert_eq!(
        waits(&world, US),
        ["new key material to be imported into the primary"]
    );
    let second = world.on(US, |it| it.import(&key, 2, NEW)).unwrap();
    let short = &second[..12];
    let needed = |name: &str| format!("{name} to import key material {short}…");
    assert_eq!(waits(&world, US), [needed(AP), needed(EU)]);
    world.settle();
    world.on(EU, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.settle();
    assert_eq!(waits(&world, US), [needed(AP)]);
    assert_eq!(waits(&world, EU), [format!("the primary, {US}, decides")]);
    world.on(AP, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.settle();
    assert!(waits(&world, US).is_empty());
    world.cut(US, AP);
    world.on(US, |it| it.rotate(&key)).unwrap();
    world.settle();
    assert_eq!(waits(&world, US), [format!("{AP} to confirm the rotation")]);
    let it = world.region(US);
    let state = it.region.key_set_state(&it.reference(&key));
    assert_eq!(state.rotation.unwrap().waiting_for_regions, [AP]);
    assert_eq!((state.role.as_str(), state.members.len()), ("PRIMARY", 3));
    world.heal_and_judge();
}

#[test]
fn a_rotation_turns_to_other_material_once_every_replica_has_it_and_confirms_again() {
    let (mut world, key, first) = World::with_imported_key(&[US, EU]);
    let second = world.on(US, |it| it.import(&key, 2, NEW)).unwrap();
    world.settle();
    world.on(EU, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.settle();
    world.on(US, |it| {
        it.rotation_takes_ms = 2000;
        it.rotate(&key).unwrap();
    });
    world.settle();
    let delete = world.on(US, |it| it.delete_material(&key, Some(&second)));
    delete.unwrap();
    let third = world.on(US, |it| it.import(&key, 3, NEW)).unwrap();
    world.settle();
    world.on(EU, |it| it.import(&key, 3, EXISTING)).unwrap();
    world.exchange(EU, US);
    world.on(US, |it| it.pass(2000));
    let it = world.region(US);
    let state = it.region.key_set_state(&it.reference(&key));
    assert_eq!(state.current_key_material_id, Some(first));
    assert_eq!(state.rotation.unwrap().waiting_for_regions, [EU]);
    world.heal_and_judge();
    for name in [US, EU] {
        let current = world.on(name, |it| it.describe(&key).current_key_material_id);
        assert_eq!(current.as_ref(), Some(&third), "{name}");
    }
}

#[test]
fn a_late_copy_of_the_last_fact_does_not_make_a_deleted_successor_primary() {
    let (mut world, key) = generated(&[US, EU, AP]);
    world.update_primary(US, &key, EU).unwrap();
    world.push(US, EU);
    world.on(EU, |it| it.schedule_deletion(&key)).unwrap();
    world.on(EU, |it| it.pass_days(7));
    world.repeat(US, EU, 0);
    world.exchange(EU, US);
    assert_eq!(world.on(US, |it| it.state(&key)), "Enabled");
    world.replicate(US, &key, EU).unwrap();
    world.repeat(US, EU, 0);
    assert_eq!(world.on(EU, |it| it.state(&key)), "gone");
    world.push(US, EU);
    world.deliver(US, EU, 1);
    world.deliver(US, EU, 0);
    world.heal_and_judge();
    assert_eq!(world.on(EU, |it| it.state(&key)), "Enabled");
}

#[test]
fn the_role_can_move_back_before_the_old_primary_knows_that_it_lost_it() {
    let (mut world, key) = generated(&[US, EU, AP]);
    world.update_primary(US, &key, EU).unwrap();
    world.exchange(US, EU);
    world.update_primary(EU, &key, US).unwrap();
    world.heal_and_judge();
    assert!(sees(&world, US, &key).is_primary());
}

#[test]
fn a_replica_that_is_deleted_during_a_hand_over_is_missed_by_the_new_primary() {
    let (mut world, key) = generated(&[US, EU, AP]);
    world.on(AP, |it| it.schedule_deletion(&key)).unwrap();
    world.settle();
    world.update_primary(US, &key, EU).unwrap();
    world.on(AP, |it| it.pass_days(7));
    world.exchange(AP, US);
    assert!(
        !world.region(AP).peers_behind().contains(US),
        "the old primary took the news"
    );
    world.heal_and_judge();
    let replicas = &sees(&world, EU, &key).shared.replicas;
    assert!(replicas.keys().eq([&region(US)]), "{replicas:?}");
}

#[test]
fn the_new_primary_knows_what_every_member_holds() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    world.on(US, |it| it.import(&key, 2, NEW)).unwrap();
    world.settle();
    world.on(AP, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.on(EU, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.settle();
    world.update_primary(US, &key, EU).unwrap();
    world.exchange(US, EU);
    let listed = world.on(EU, |it| it.material_states(&key));
    assert_eq!(
        listed[1], "PENDING_ROTATION/IMPORTED",
        "nobody has to report again"
    );
    world.on(EU, |it| it.rotate(&key)).unwrap();
    world.heal_and_judge();
}

#[test]
fn a_replica_that_has_not_been_heard_of_keeps_what_its_creator_chose() {
    let mut world = World::new(&[US, EU, AP]);
    let key = world.on(US, TestRegion::create_multi_region);
    world.replicate(US, &key, EU).unwrap();
    world.settle();
    let request = ReplicateKeyRequest {
        key_id: Some(key.clone()),
        replica_region: Some(AP.into()),
        description: Some("for the south".into()),
        ..Default::default()
    };
    world.call(US, request).unwrap();
    world.cut(US, AP);
    world.update_primary(US, &key, EU).unwrap();
    world.settle();
    let described = world.on(AP, |it| it.describe(&key));
    assert_eq!(described.description.as_deref(), Some("for the south"));
    world.heal_and_judge();
}

#[test]
fn a_region_that_has_not_switched_decrypts_what_another_made_with_the_new_material() {
    let (mut world, key) = generated(&[US, EU, AP]);
    world.on(US, |it| it.rotate(&key)).unwrap();
    for replica in [EU, AP] {
        world.exchange(US, replica);
        world.exchange(replica, US);
    }
    world.on(US, TestRegion::tick);
    world.exchange(US, EU);
    assert!(sees(&world, EU, &key).shared.rotation.is_none());
    assert!(sees(&world, AP, &key).shared.rotation.is_some());
    let new = world.encrypt(EU, &key).unwrap();
    assert_eq!(world.decrypt(AP, &new).unwrap(), "text 0");
    world.heal_and_judge();
}
