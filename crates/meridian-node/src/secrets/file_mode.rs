//! Who may have access to a file with a secret.

use std::path::Path;

/// Refuses a file with a secret that other users of the machine can read.
///
/// # Errors
/// It is such a file, or is not there.
pub fn refuse_public(path: &Path) -> anyhow::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt as _;

        use anyhow::Context as _;
        use rustix::process::{getegid, geteuid, getgroups};

        let metadata = std::fs::metadata(path);
        let metadata = metadata.with_context(|| format!("reading {}", path.display()))?;
        let mut groups = getgroups().unwrap_or_default();
        groups.push(getegid());
        let is_member = groups.iter().any(|it| it.as_raw() == metadata.gid());
        let owner = (metadata.uid(), metadata.gid());
        anyhow::ensure!(
            metadata.mode() & forbidden_bits(geteuid().as_raw(), is_member, owner) == 0,
            "the secret in {path} is readable by other users: run `chmod 600 {path}`, and \
             consider it exposed. In Kubernetes, set fsGroup to the value of runAsUser, and \
             defaultMode of a Secret volume to 0440",
            path = path.display()
        );
    }
    Ok(())
}

/// The mode bits that a file must not have, for a user who may be a member of the file's group.
///
/// Kubernetes opens every file of a volume to a group at each start of a pod, and the files of a
/// Secret belong to root, so a process that is not root cannot always have a secret to itself.
#[cfg(unix)]
fn forbidden_bits(user: u32, is_member: bool, (owner, group): (u32, u32)) -> u32 {
    const ROOT: u32 = 0;
    if user == ROOT || !is_member {
        0o077
    } else if group == user {
        // By convention, the user is the only member of that group.
        0o007
    } else if owner == ROOT {
        // The administrator has chosen who reads it.
        0o037
    } else {
        0o077
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_the_users_own_group_and_one_that_root_chose_may_have_access() {
        for (user, is_member, owner, mode, is_accepted) in [
            (1000, true, (1000, 100), 0o600, true),
            (1000, true, (1000, 100), 0o640, false),
            (1000, true, (1000, 1000), 0o660, true),
            (1000, false, (1000, 1000), 0o660, false),
            (1000, true, (1000, 1000), 0o664, false),
            (1000, true, (0, 2000), 0o440, true),
            (1000, true, (0, 2000), 0o660, false),
            (1000, true, (0, 2000), 0o644, false),
            (0, true, (0, 0), 0o640, false),
        ] {
            let accepts = mode & forbidden_bits(user, is_member, owner) == 0;
            assert_eq!(accepts, is_accepted, "{user} {owner:?} {mode:o}");
        }
    }
}
