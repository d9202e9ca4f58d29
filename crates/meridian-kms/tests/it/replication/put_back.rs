//! A region comes back in a state that it had before, and the others have gone on.

use meridian_kms::{Key, Region};

use crate::fixture::TestRegion;
use crate::replication::world::World;

const US: &str = "us-east-1";
const EU: &str = "eu-west-1";
const AP: &str = "ap-south-1";
const NEW: &str = "NEW_KEY_MATERIAL";
const EXISTING: &str = "EXISTING_KEY_MATERIAL";

/// A state to go back to.
fn backup(world: &World, name: &str) -> Region {
    world.region(name).region.clone()
}

/// A key as a region has it.
fn sees<'w>(world: &'w World, name: &str, key: &str) -> &'w Key {
    let it = world.region(name);
    it.region.key(&it.reference(key)).unwrap()
}

/// New material in all regions, which the key then rotates to.
fn rotate(world: &mut World, primary: &str, key: &str, byte: u8) {
    import_everywhere(world, primary, key, byte);
    world.on(primary, |it| it.rotate(key)).unwrap();
    world.settle();
}

fn import_everywhere(world: &mut World, primary: &str, key: &str, byte: u8) {
    world.on(primary, |it| it.import(key, byte, NEW)).unwrap();
    world.settle();
    for name in world.names() {
        if name != primary {
            world.on(name, |it| it.import(key, byte, EXISTING)).unwrap();
        }
    }
    world.settle();
}

#[test]
fn a_primary_takes_over_what_its_replicas_know_and_asks_for_the_material_that_it_lost() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    let earlier = backup(&world, US);
    rotate(&mut world, US, &key, 2);
    let new = world.encrypt(US, &key).unwrap();

    world.put_back(US, &earlier);
    assert_eq!(world.on(US, |it| it.material_states(&key)).len(), 1);
    world.heal_and_judge();
    let states = ["NON_CURRENT/IMPORTED", "CURRENT/PENDING_IMPORT"];
    assert_eq!(world.on(US, |it| it.material_states(&key)), states);
    assert_eq!(world.on(US, |it| it.state(&key)), "PendingImport");
    assert!(sees(&world, US, &key).is_primary());
    assert_eq!(
        world.decrypt(EU, &new).unwrap(),
        "text 0",
        "nothing stops there"
    );

    world.on(US, |it| it.import(&key, 2, EXISTING)).unwrap();
    assert_eq!(world.decrypt(US, &new).unwrap(), "text 0");
    rotate(&mut world, US, &key, 3);
    world.heal_and_judge();
    assert_eq!(world.on(EU, |it| it.material_states(&key)).len(), 3);
}

#[test]
fn a_replica_hears_everything_again_and_its_reports_count() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU]);
    let earlier = backup(&world, EU);
    import_everywhere(&mut world, US, &key, 2);
    world.put_back(EU, &earlier);
    world.heal_and_judge();
    let waiting = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";
    let states = |it: &mut TestRegion| it.material_states(&key)[1].clone();
    assert_eq!(world.on(US, states), format!("{waiting}/IMPORTED"));
    assert_eq!(world.on(EU, states), format!("{waiting}/PENDING_IMPORT"));
    world.on(EU, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.settle();
    world.on(US, |it| it.rotate(&key)).unwrap();
    world.heal_and_judge();
    assert_eq!(world.on(EU, states), "CURRENT/IMPORTED");
}

#[test]
fn a_rotation_that_another_region_knows_of_comes_to_its_end() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    import_everywhere(&mut world, US, &key, 2);
    let earlier = backup(&world, US);
    world.cut(US, EU);
    world.on(US, |it| it.rotate(&key)).unwrap();
    world.settle();
    world.put_back(US, &earlier);
    world.settle();
    assert_eq!(world.on(US, |it| it.state(&key)), "Updating", "EU is away");
    let it = world.region(US);
    let state = it.region.key_set_state(&it.reference(&key));
    let wanted = [format!("{EU} to tell what it knows of the key")];
    assert_eq!(state.next_rotation_waits_for, wanted);
    world.heal_and_judge();
    for name in world.names() {
        let states = world.on(name, |it| it.material_states(&key));
        assert_eq!(states, ["NON_CURRENT/IMPORTED", "CURRENT/IMPORTED"]);
    }
}

#[test]
fn a_role_that_was_handed_over_stays_where_it_went() {
    for (lost, primary) in [(US, EU), (EU, EU), (AP, EU)] {
        let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
        let earlier = backup(&world, lost);
        world.update_primary(US, &key, EU).unwrap();
        world.settle();
        world.put_back(lost, &earlier);
        world.heal_and_judge();
        assert!(sees(&world, primary, &key).is_primary(), "{lost}");
        rotate(&mut world, primary, &key, 2);
        world.heal_and_judge();
    }
}

#[test]
fn what_changes_while_it_is_told_does_not_make_it_a_second_primary() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU]);
    let earlier = backup(&world, US);
    world.update_primary(US, &key, EU).unwrap();
    world.settle();
    world.put_back(US, &earlier);
    world.exchange(US, EU);
    world.exchange(US, EU);
    world.on(EU, |it| it.import(&key, 2, NEW)).unwrap();
    world.exchange(EU, US);
    assert!(!sees(&world, US, &key).is_primary());
    world.heal_and_judge();
    assert!(sees(&world, EU, &key).is_primary());
}

#[test]
fn a_hand_over_that_was_under_way_ends_with_one_primary() {
    for (lost, primary) in [(US, US), (EU, EU)] {
        let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
        let earlier = backup(&world, lost);
        world.update_primary(US, &key, EU).unwrap();
        world.exchange(US, AP);
        if lost == EU {
            // It has become the primary, and nobody has heard of it.
            world.exchange(US, EU);
        }
        world.put_back(lost, &earlier);
        world.heal_and_judge();
        assert!(sees(&world, primary, &key).is_primary(), "{lost}");
    }
}

#[test]
fn what_it_did_before_it_learned_of_it_does_not_hide_what_the_others_know() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU]);
    let earlier = backup(&world, US);
    rotate(&mut world, US, &key, 2);
    world.put_back(US, &earlier);
    world.isolate(US);
    for period in 0..40 {
        let period = Some(100 + period);
        let own = world.on(US, TestRegion::create);
        world.on(US, |it| it.enable_rotation(&own, period)).unwrap();
    }
    world.on(US, |it| it.import(&key, 4, NEW)).unwrap();
    for _ in 0..10 {
        world
            .on(US, |it| {
                it.delete_material(&key, Some(&it.material_id(&key, 4).to_string()))
            })
            .unwrap();
        world.on(US, |it| it.import(&key, 4, NEW)).unwrap();
    }
    world.heal_and_judge();
    for name in [US, EU] {
        let states = world.on(name, |it| it.material_states(&key));
        assert!(states[1].starts_with("CURRENT/"), "{name}: {states:?}");
    }
}

#[test]
fn keys_come_back_from_their_replicas_and_go_where_the_others_deleted_them() {
    let mut world = World::new(&[US, EU]);
    let doomed = world.on(US, TestRegion::create_multi_region);
    let single = world.on(US, TestRegion::create);
    world.replicate(US, &doomed, EU).unwrap();
    world.settle();
    let [us, eu] = [US, EU].map(|name| backup(&world, name));

    let created = world.on(US, TestRegion::create_multi_region);
    world.on(US, |it| it.disable(&single)).unwrap();
    world.replicate(US, &created, EU).unwrap();
    world.settle();
    let text = world.encrypt(US, &created).unwrap();
    world.put_back(US, &us);
    world.heal_and_judge();
    assert_eq!(world.decrypt(US, &text).unwrap(), "text 0");
    assert!(sees(&world, US, &created).is_primary());
    assert_eq!(world.on(US, |it| it.state(&single)), "Enabled", "as it was");

    for name in [EU, US] {
        world.on(name, |it| it.schedule_deletion(&doomed)).unwrap();
        world.pass_days(8);
        world.settle();
    }
    world.put_back(EU, &eu);
    assert_eq!(world.on(EU, |it| it.state(&doomed)), "Enabled");
    world.heal_and_judge();
    assert_eq!(world.on(EU, |it| it.state(&doomed)), "gone");
    assert_eq!(world.on(EU, |it| it.state(&created)), "Enabled");
}

#[test]
fn a_region_that_has_lost_everything_gets_its_multi_region_keys_back() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU]);
    let text = world.encrypt(EU, &key).unwrap();
    let empty = TestRegion::new(US).region;
    world.put_back(US, &empty);
    world.heal_and_judge();
    assert!(sees(&world, US, &key).is_primary());
    world.on(US, |it| it.import(&key, 1, EXISTING)).unwrap();
    assert_eq!(world.decrypt(US, &text).unwrap(), "text 0");
}

#[test]
fn a_region_that_was_restored_twice_does_not_pass_for_one_that_went_on() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    world.unseen(US, |it| it.leader = 1);
    world.settle();
    let older = backup(&world, US);
    world.isolate(US);
    for _ in 0..40 {
        world.on(US, |it| it.import(&key, 2, NEW)).unwrap();
        let material = world.on(US, |it| it.material_id(&key, 2).to_string());
        world
            .on(US, |it| it.delete_material(&key, Some(&material)))
            .unwrap();
    }
    let younger = backup(&world, US);
    // Nobody misses anything, so it goes on from there.
    world.put_back(US, &older);
    world.heal_and_judge();
    rotate(&mut world, US, &key, 3);
    let text = world.encrypt(EU, &key).unwrap();
    assert!(world.region(US).region.position() < younger.position());

    world.put_back(US, &younger);
    world.heal_and_judge();
    world.on(US, |it| it.import(&key, 3, EXISTING)).unwrap();
    assert_eq!(world.decrypt(US, &text).unwrap(), "text 0");
    rotate(&mut world, US, &key, 4);
    world.heal_and_judge();
}

#[test]
fn a_region_that_has_lost_everything_waits_for_all_regions_of_a_key() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    let empty = TestRegion::new(US).region;
    world.put_back(US, &empty);
    world.cut(US, AP);
    world.settle();
    assert_eq!(world.on(US, |it| it.state(&key)), "Updating", "AP is away");
    world.heal_and_judge();
    assert!(sees(&world, US, &key).is_primary());
}

#[test]
fn a_region_that_has_lost_everything_waits_for_a_peer_that_it_does_not_know_any_more() {
    let mut world = World::new(&[US, EU, AP]);
    let key = world.on(US, TestRegion::create_multi_region);
    world.replicate(US, &key, EU).unwrap();
    let other = world.on(US, TestRegion::create_multi_region);
    world.replicate(US, &other, AP).unwrap();
    world.settle();
    let empty = TestRegion::new(US).region;
    world.put_back(US, &empty);
    world.cut(US, EU);
    world.settle();
    assert!(sees(&world, US, &other).is_primary());
    world.heal_and_judge();
    assert!(sees(&world, US, &key).is_primary());
}

#[test]
fn a_rotation_that_was_lost_has_left_ciphertexts_that_still_open() {
    let mut world = World::new(&[US]);
    let (key, _) = world.on(US, |it| it.create_imported(false, 1));
    world.on(US, |it| it.import(&key, 2, NEW)).unwrap();
    let earlier = backup(&world, US);
    world.on(US, |it| it.rotate(&key)).unwrap();
    world.settle();
    let text = world.encrypt(US, &key).unwrap();
    world.put_back(US, &earlier);
    let states = ["CURRENT/IMPORTED", "PENDING_ROTATION/IMPORTED"];
    assert_eq!(world.on(US, |it| it.material_states(&key)), states);
    assert_eq!(world.decrypt(US, &text).unwrap(), "text 0");
}

#[test]
fn bytes_that_were_imported_again_after_a_restore_need_not_be_imported_once_more() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU]);
    let earlier = backup(&world, US);
    rotate(&mut world, US, &key, 2);
    import_everywhere(&mut world, US, &key, 3);
    world.put_back(US, &earlier);
    world.isolate(US);
    world.on(US, |it| it.import(&key, 3, NEW)).unwrap();
    world.heal_and_judge();
    world.on(US, |it| it.import(&key, 2, EXISTING)).unwrap();
    world.heal_and_judge();
    for name in [US, EU] {
        let states = world.on(name, |it| it.material_states(&key));
        assert!(
            states.iter().all(|it| it.ends_with("/IMPORTED")),
            "{name}: {states:?}"
        );
    }
}

#[test]
fn a_role_that_is_handed_over_again_after_a_restore_ends_with_one_primary() {
    for (first, second) in [(EU, AP), (AP, EU)] {
        let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
        let earlier = backup(&world, US);
        world.update_primary(US, &key, first).unwrap();
        world.exchange(US, first);
        world.put_back(US, &earlier);
        world.isolate(first);
        world.update_primary(US, &key, second).unwrap();
        world.settle();
        assert!(sees(&world, first, &key).is_primary() && sees(&world, second, &key).is_primary());
        world.heal_and_judge();
        rotate(&mut world, AP, &key, 2);
        world.heal_and_judge();
    }
}

#[test]
fn a_replica_and_a_primary_from_either_side_of_a_restore_find_each_other() {
    for moves_first in [true, false] {
        let mut world = World::new(&[US, EU, AP]);
        let key = world.on(US, TestRegion::create_multi_region);
        world.replicate(US, &key, EU).unwrap();
        world.settle();
        let earlier = backup(&world, US);
        let change = |world: &mut World, moves: bool| match moves {
            true => world.update_primary(US, &key, EU).map(|_| EU).unwrap(),
            false => world.replicate(US, &key, AP).map(|_| AP).unwrap(),
        };
        let told = change(&mut world, moves_first);
        world.exchange(US, told);
        world.put_back(US, &earlier);
        world.isolate(told);
        change(&mut world, !moves_first);
        world.settle();
        world.heal_and_judge();
        assert_eq!(sees(&world, AP, &key).shared.primary.as_str(), EU);
    }
}

#[test]
fn a_deleted_former_primary_does_not_return_from_a_replica_that_is_behind() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    let earlier = backup(&world, US);
    world.update_primary(US, &key, EU).unwrap();
    world.isolate(AP);
    world.settle();
    world.on(US, |it| it.schedule_deletion(&key)).unwrap();
    world.pass_days(8);
    world.settle();
    world.put_back(US, &earlier);
    world.settle();
    world.heal();
    world.cut(EU, AP);
    world.settle();
    assert_eq!(world.on(US, |it| it.state(&key)), "gone");
    world.heal_and_judge();
}

#[test]
fn a_deleted_replica_goes_although_the_primary_moves_while_it_is_told() {
    let (mut world, key, _) = World::with_imported_key(&[US, EU, AP]);
    let earlier = backup(&world, EU);
    world.on(EU, |it| it.schedule_deletion(&key)).unwrap();
    world.pass_days(8);
    world.settle();
    world.put_back(EU, &earlier);
    world.exchange(EU, US);
    world.cut(US, EU);
    world.settle();
    world.update_primary(US, &key, AP).unwrap();
    world.settle();
    world.heal_and_judge();
    assert_eq!(world.on(EU, |it| it.state(&key)), "gone");
}
