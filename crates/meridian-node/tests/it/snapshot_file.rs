//! The file of a cluster's snapshot is a durable format.

use meridian_node::Snapshot;

fn golden() -> Vec<u8> {
    let text = include_str!("../golden/cluster_snapshot_v1.hex");
    hex::decode(text.replace('\n', "")).expect("the golden file is hex")
}

#[test]
fn cluster_snapshots_are_read_and_written_as_ever() {
    let snapshot = Snapshot::from_bytes(&golden()).unwrap();
    let regions = ["us-east-1", "eu-west-1"].map(|name| name.parse().unwrap());
    assert_eq!(snapshot.regions(), regions);
    assert_eq!(snapshot.key_count(), 2);
    assert!(*snapshot.to_bytes() == golden());
}

#[test]
fn every_cut_and_every_flipped_bit_is_refused() {
    let whole = golden();
    for at in 0..whole.len() {
        let cut = Snapshot::from_bytes(&whole[..at]).err().unwrap();
        assert!(cut.to_string().contains("truncated"), "{at}: {cut}");
        let mut damaged = whole.clone();
        damaged[at] ^= 1;
        assert!(Snapshot::from_bytes(&damaged).is_err(), "{at}");
    }
}
