// Numbers and times as people read them.

/** `1 call`, `3,000 calls`. */
export function count(number, noun, nouns = `${noun}s`) {
  return `${grouped(number)} ${number === 1 ? noun : nouns}`;
}

/** `1,234,567`. A browser needs 10 ms to get ready for `toLocaleString`. */
export const grouped = (number) => String(number).replaceAll(/\B(?=(\d{3})+$)/g, ",");

/** When the events began by the clock, shifted to the reader's time zone; a run counts from zero. */
let began;

/** From now on, moments are times of day. */
export function tellTimeOfDay(beganMs) {
  began = beganMs - new Date(beganMs).getTimezoneOffset() * 60_000;
}

const timeOfDay = (ms, digits) => new Date(began + ms).toISOString().slice(11, 11 + digits);

/** A time, to the millisecond. */
export function moment(ms) {
  return began === undefined ? `${(ms / 1000).toFixed(3)} s` : timeOfDay(ms, 12);
}

/** A time on an axis whose marks are so far apart. */
export function mark(ms, stepMs) {
  if (stepMs >= 86_400_000) {
    return began === undefined ? `${ms / 86_400_000} d` : new Date(began + ms).toISOString().slice(0, 10);
  }
  if (began !== undefined) return timeOfDay(ms, stepMs < 1000 ? 12 : stepMs < 60_000 ? 8 : 5);
  if (stepMs > 3_600_000) return `${ms / 3_600_000} h`;
  if (stepMs >= 60_000) return `${ms / 60_000} min`;
  return `${(ms / 1000).toFixed(Math.max(0, 3 - Math.floor(Math.log10(stepMs))))} s`;
}

/** The next moment that is round for people. */
export function roundMoment(ms, stepMs) {
  const shift = began ?? 0;
  return Math.ceil((ms + shift) / stepMs) * stepMs - shift;
}

/** A length of time. */
export function duration(ms) {
  if (ms < 1000) return `${ms} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms >= 7_200_000) return countdown(ms);
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}

const UNITS_S = { d: 86_400, h: 3600, min: 60, s: 1 };

/** A length of time in its two largest units, from whole seconds: `9 min 50 s`, `400 d`. */
export function countdown(ms) {
  let rest = Math.max(1, Math.ceil(ms / 1000));
  const units = Object.entries(UNITS_S).filter(([, seconds]) => seconds <= rest);
  const parts = units.slice(0, 2).map(([unit, seconds]) => {
    const number = Math.floor(rest / seconds);
    rest %= seconds;
    return number && `${grouped(number)} ${unit}`;
  });
  return parts.filter(Boolean).join(" ");
}

/** A share. It is 100 % only if nothing is missing, and 0 % only if nothing is there. */
export function percent(part, whole) {
  if (part === 0 || part === whole) return part ? "100%" : "0%";
  return `${Math.min(99, Math.max(1, Math.round((100 * part) / whole)))}%`;
}

/** `a, b and c`. */
export function list(words) {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

/** The beginning of an ID, long enough to tell it from others. */
export function short(id) {
  return id.length > 12 ? `${id.slice(0, 8)}…` : id;
}

/** A key without its account. */
export function keyName(key) {
  return key.slice(key.indexOf("/") + 1);
}
