// Profiles: sets of faults that belong together.

/** From no faults to many. */
export const PROFILES = ["instant", "aws-typical", "aws-worst", "adversarial", "always-stale"];

/** The profile that a fault belongs to: its ID is the name of the profile and a number. */
export function profile({ id }) {
  return PROFILES.find((it) => id.startsWith(`${it}-`) && /^\d+$/.test(id.slice(it.length + 1)));
}

/** The profile that is set when a fault of a profile has begun or ended. */
export const profileAfter = ({ type, fault }) =>
  profile(fault) && (type === "fault began" ? profile(fault) : "instant");
