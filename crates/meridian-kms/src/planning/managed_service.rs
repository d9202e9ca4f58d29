//! The AWS services that have a managed key in each account.

pub(crate) struct ManagedService {
    /// The last part of the key's alias, and the service's name in endpoints.
    pub(crate) id: &'static str,
    /// What people call it.
    pub(crate) name: &'static str,
    /// What the key protects there.
    protects: &'static str,
}

impl ManagedService {
    pub(crate) fn find(id: &str) -> Option<&'static ManagedService> {
        LISTED
            .iter()
            .chain(UNLISTED)
            .find(|service| service.id == id)
    }

    /// How AWS describes the key.
    pub(crate) fn description(&self) -> String {
        let (name, protects) = (self.name, self.protects);
        format!("Default key that protects my {name} {protects} when no other key is defined")
    }
}

const fn service(id: &'static str, name: &'static str, protects: &'static str) -> ManagedService {
    ManagedService { id, name, protects }
}

/// The services whose aliases ListAliases shows before their keys exist.
// fidelity: assumed, what the keys of Connect, DMS, OpenSearch, FSx, MSK, Kinesis Video,
// Lightsail, Redshift, SNS, WorkSpaces and X-Ray, and the unlisted keys, are said to protect.
pub(crate) const LISTED: &[ManagedService] = &[
    service("acm", "ACM", "private keys"),
    service("backup", "Backup", "data"),
    service("codecommit", "CodeCommit", "repositories"),
    service("connect", "Connect", "data"),
    service("dms", "DMS", "data"),
    service("dynamodb", "DynamoDB", "data"),
    service("ebs", "EBS", "volumes"),
    service("elasticfilesystem", "EFS", "filesystems"),
    service("es", "OpenSearch", "data"),
    service("fsx", "FSx", "data"),
    service("glue", "Glue", "data"),
    service("kafka", "MSK", "data"),
    service("kinesis", "Kinesis", "data"),
    service("kinesisvideo", "Kinesis Video", "data"),
    service("lambda", "Lambda", "functions"),
    service("lightsail", "Lightsail", "data"),
    service("rds", "RDS", "database volumes"),
    service("redshift", "Redshift", "clusters"),
    service("s3", "S3", "objects"),
    service("secretsmanager", "Secrets Manager", "data"),
    service("sns", "SNS", "data"),
    service("sqs", "SQS", "messages"),
    service("ssm", "SSM", "parameters"),
    service("workspaces", "WorkSpaces", "data"),
    service("xray", "X-Ray", "data"),
];

/// The services whose aliases appear with their keys. Listing them all would push an account's own
/// aliases off the first page.
const UNLISTED: &[ManagedService] = &[
    service("cloud9", "Cloud9", "data"),
    service("codeartifact", "CodeArtifact", "data"),
    service("dax", "DAX", "data"),
    service("ecr", "ECR", "data"),
    service("kendra", "Kendra", "data"),
    service("lex", "Lex", "data"),
    service("mq", "MQ", "data"),
    service("ses", "SES", "data"),
    service("timestream", "Timestream", "data"),
];
