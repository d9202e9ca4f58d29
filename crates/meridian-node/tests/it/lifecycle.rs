//! Reset and snapshot as a program uses them that runs clusters in its own process.

use std::sync::Arc;
use std::time::Duration;

use meridian_kms::{AccountId, RegionName, Request};
use meridian_node::{ClusterSettings, RunningCluster, UpOptions};
use meridian_proto::v1::fault::{At, Effect};
use meridian_proto::v1::{CreateKeyRequest, Fault};

fn us() -> RegionName {
    "us-east-1".parse().expect("a region")
}

async fn start(options: UpOptions) -> RunningCluster {
    let cluster = RunningCluster::start(options).await.expect("it starts");
    let healthy = cluster.wait_until_healthy(Duration::from_secs(30)).await;
    healthy.expect("it elects leaders");
    cluster
}

async fn create_key(cluster: &RunningCluster) {
    let (bystander, region) = (cluster.bystander(), us());
    let request = Request::CreateKey(CreateKeyRequest::default());
    let created = bystander.call(&region, AccountId::default(), request).await;
    created.expect("the key is created");
}

async fn keys(cluster: &RunningCluster) -> usize {
    cluster.snapshot().await.expect("it is saved").key_count()
}

#[tokio::test]
async fn clusters_in_one_process_are_reset_independently() {
    let first = start(UpOptions::in_memory(vec![us()])).await;
    create_key(&first).await;
    let second = start(UpOptions {
        settings: ClusterSettings {
            from: Some(Arc::new(first.snapshot().await.unwrap())),
            ..ClusterSettings::default()
        },
        ..UpOptions::in_memory(Vec::new())
    })
    .await;
    create_key(&second).await;
    first.reset().await.unwrap();
    assert_eq!((keys(&first).await, keys(&second).await), (0, 2));
    second.reset().await.unwrap();
    assert_eq!((keys(&first).await, keys(&second).await), (0, 1));
    first.stop().await;
    second.stop().await;
}

#[tokio::test]
async fn a_hook_runs_after_each_reset_and_may_start_a_region() {
    let cluster = start(UpOptions {
        founds_regions: true,
        nodes_per_region: 1,
        ..UpOptions::in_memory(vec![us()])
    })
    .await;
    let bystander = cluster.bystander();
    cluster.after_reset(Arc::new(move || {
        let bystander = bystander.clone();
        let crash = Fault {
            at: Some(At::Region("us-west-2".into())),
            effect: Some(Effect::Crash(())),
            ..Fault::default()
        };
        Box::pin(async move { bystander.add_fault(crash).await.unwrap() })
    }));
    for _ in 0..2 {
        cluster.reset().await.unwrap();
        assert_eq!(cluster.chaos().list().faults.len(), 1);
    }
    assert_eq!(cluster.snapshot().await.unwrap().regions().len(), 2);
    cluster.stop().await;
}

#[tokio::test]
async fn a_crash_is_answered_when_the_nodes_are_down() {
    let cluster = start(UpOptions::in_memory(vec![us()])).await;
    let crash = Fault {
        at: Some(At::Region(us().to_string())),
        effect: Some(Effect::Crash(())),
        ..Fault::default()
    };
    cluster.chaos().add(crash).await.unwrap();
    // No other task runs in between, so a node that was still up would take the request.
    let request = Request::ListKeys(Default::default());
    let (bystander, region) = (cluster.bystander(), us());
    let call = bystander.call(&region, AccountId::default(), request);
    let answer = futures::FutureExt::now_or_never(call);
    assert!(matches!(
        answer,
        Some(Err(meridian_api::CallError::NoLeader))
    ));
    cluster.stop().await;
}
