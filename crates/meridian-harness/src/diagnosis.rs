//! Says what was seen in a run whose setup went wrong: why no KMS request arrived, and which flag
//! had no effect.

mod project_files;

use std::collections::BTreeMap;
use std::path::Path;

use meridian_escape::terminal;
use meridian_kms::RegionName;

use crate::app::AppEnv;
use crate::app::launchers::Launchers;
use crate::plan::{Plan, Target};
use crate::result::RunResult;
use crate::traffic::{Rejection, Traffic};

/// Adds the causes and the warnings to the result of a command that ran to its end.
pub(crate) fn diagnose(
    result: &mut RunResult,
    plan: &Plan,
    launchers: &Launchers,
    isolate_plugin_loaded: bool,
) {
    if result.interrupted || result.exit.is_none() {
        return;
    }
    let diagnosis = Diagnosis {
        plan,
        traffic: &result.traffic,
        launchers,
        isolate_plugin_loaded,
        failure: result.command_failure(),
    };
    if result.lacks_calls() {
        result.no_calls_causes = diagnosis.no_calls_causes();
    }
    let warnings = diagnosis.warnings(result.lacks_calls());
    result.setup_warnings.extend(warnings);
    if let Some(gap) = result
        .traffic
        .role_usage
        .gap()
        .filter(|_| plan.app.role.is_some())
    {
        result.gaps.push(gap);
    }
    if result.service.is_none() {
        result.gaps.add_all(&launchers.gaps());
        if let (None, Some(last)) = (
            result.command_failure(),
            result.application.last_injected_failure(),
        ) {
            result.gaps.add(
                format!("whether the command finished its work: its last request, {} in {}, failed and was not repeated", last.operation, last.region),
                "exit with a code other than 0 after such an error, or add --limit 'succeeded 100%'",
            );
        }
    }
}

impl RunResult {
    /// The default region that Meridian has supplied, if it got every request and failed some.
    pub fn failed_default_region<'a>(&self, plan: &'a Plan) -> Option<&'a String> {
        let application = &self.application;
        // The SDKs with a plugin prefer the region that a program gives them.
        let may_override = self.traffic.plugin_variable.is_none()
            && !plan.app.no_default_region
            && !AppEnv::user_has_region();
        plan.scenario.topology.regions.first().filter(|region| {
            may_override
                && application.answered < application.requests
                && application
                    .operations
                    .iter()
                    .all(|it| it.region == **region)
        })
    }
}

struct Diagnosis<'a> {
    plan: &'a Plan,
    traffic: &'a Traffic,
    launchers: &'a Launchers,
    isolate_plugin_loaded: bool,
    /// How the command failed, if it did.
    failure: Option<String>,
}

impl Diagnosis<'_> {
    /// For a run without a KMS request. Never empty.
    fn no_calls_causes(&self) -> Vec<String> {
        let mut causes = self.rejected_requests();
        causes.extend(self.launchers.warnings());
        if !causes.is_empty() {
            return causes;
        }
        let traffic = self.traffic;
        let served = [&traffic.identity_requests, &traffic.other_services];
        let served: Vec<_> = served
            .into_iter()
            .filter(|it| !it.is_empty())
            .map(listed)
            .collect();
        if !served.is_empty() {
            causes.push(format!(
                "the command reached the cluster, but only with other requests: {}",
                served.join(", ")
            ));
        }
        let port = match &self.plan.target {
            Target::New(settings) => settings.listen.map(|it| it.port()),
            Target::Running(_) | Target::Shared { .. } => None,
        };
        causes.extend(project_files::hints(
            Path::new("."),
            port,
            self.plan.app.as_aws,
        ));
        match &self.failure {
            Some(failure) => causes.push(format!(
                "the command {failure} before it sent a KMS request here: see its output, and note that its standard input is closed"
            )),
            None => causes.extend(self.launchers.cache_hint()),
        }
        if causes.is_empty() {
            causes.push(
                "nothing at all arrived, and nothing in the command or the project explains it. If a \
                 test that uses KMS ran without a mock, its client ignores AWS_ENDPOINT_URL_KMS: see \
                 --listen and --as-aws"
                    .into(),
            );
        }
        causes
    }

    /// `has_causes` says that the result shows [`Diagnosis::no_calls_causes`] too.
    fn warnings(&self, has_causes: bool) -> Vec<String> {
        let mut warnings = Vec::new();
        if !has_causes {
            warnings.extend(self.launchers.warnings());
            if self.failure.is_some() {
                warnings.extend(self.rejected_requests());
            }
        }
        if self.plan.app.isolate_tests && !self.isolate_plugin_loaded {
            warnings.push(
                "--isolate test had no effect: its pytest plugin never loaded, so the cluster was not \
                 reset between tests. With another test runner, send POST $MERIDIAN_ENDPOINT/reset \
                 after each test"
                    .into(),
            );
        }
        let app = &self.plan.app;
        if self.failure.is_some()
            && self.launchers.runs_ansible()
            && app.test_secret.is_none()
            && !app.real_aws
        {
            warnings.push(
                "Ansible masks the secret access key `test` in all results, also inside names and ARNs: \
                 choose another with --test-secret"
                    .into(),
            );
        }
        if self.forwards_others() && self.traffic.other_services.is_empty() {
            warnings.push(
                "--others had no effect: no request for another service reached the cluster".into(),
            );
        }
        warnings
    }

    fn forwards_others(&self) -> bool {
        matches!(&self.plan.target, Target::New(settings) if settings.others.is_some())
    }

    fn rejected_requests(&self) -> Vec<String> {
        let rejections = self.traffic.rejections.iter();
        let mut lines: Vec<_> = rejections.map(|(it, count)| rejected(it, *count)).collect();
        if !self.forwards_others() && !self.traffic.other_services.is_empty() {
            lines.push(format!(
                "requests for other AWS services were rejected: {}. Mock them with moto, or forward \
                 them to an emulator with --others URL",
                listed(&self.traffic.other_services)
            ));
        }
        lines
    }
}

fn rejected(rejection: &Rejection, count: usize) -> String {
    let requests = match count {
        1 => "1 request was".to_owned(),
        _ => format!("{count} requests were"),
    };
    terminal(&match rejection {
        Rejection::UnknownRegion(region) => {
            let remedy = match region.parse::<RegionName>() {
                Ok(_) => format!("add it with --regions {region}"),
                Err(_) => "give the client a region such as us-east-1".to_owned(),
            };
            format!("{requests} rejected because `{region}` is not an AWS region: {remedy}")
        }
        Rejection::Other { code, reason } => format!("{requests} rejected with {code}: {reason}"),
    })
}

/// Such as `s3 (3), sqs (1)`.
fn listed(counts: &BTreeMap<String, usize>) -> String {
    let items = counts
        .iter()
        .map(|(name, count)| format!("{} ({count})", terminal(name)));
    items.collect::<Vec<_>>().join(", ")
}
