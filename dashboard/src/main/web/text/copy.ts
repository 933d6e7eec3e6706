// What the user has chosen for a copy of a stack's data, as a request and as the flags of the command.
export const NO_EXPIRY = "Never";
export const KEEP_EXPIRY = "At the time that is already set";

/** In hours. */
export const EXPIRIES: Record<string, number> = {
  "In 2 hours": 2,
  "In 8 hours": 8,
  "In 1 day": 24,
  "In 7 days": 7 * 24,
  "In 30 days": 30 * 24,
};

export interface CopyChoice {
  /** Empty if nothing is copied. */
  source: string;
  /** In the browser's time zone. Undefined for the live volumes. */
  time?: string;
  expiry: string;
}

const instant = (time: string): string => new Date(time).toISOString().replace(".000", "");

/** The whole seconds until the expiry. `expiresAt` is the stack's present one. */
function lifetime({ expiry }: CopyChoice, expiresAt: string | undefined, now: number): number | undefined {
  if (expiry === KEEP_EXPIRY && expiresAt) return Math.max(1, Math.round((Date.parse(expiresAt) - now) / 1000));
  const hours = EXPIRIES[expiry];
  return hours && hours * 3600;
}

export function copyRequest(
  choice: CopyChoice,
  expiresAt?: string,
  now = Date.now(),
): { DataFrom?: { Stack: string; Time?: string }; ExpiresAfter?: number } {
  const Stack = choice.source.trim();
  const seconds = lifetime(choice, expiresAt, now);
  return {
    DataFrom: Stack ? { Stack, Time: choice.time ? instant(choice.time) : undefined } : undefined,
    ExpiresAfter: seconds && seconds * 1e9,
  };
}

export function copyFlags(choice: CopyChoice, expiresAt?: string, now = Date.now()): string[] {
  const from = copyRequest(choice).DataFrom;
  const minutes = Math.ceil((lifetime(choice, expiresAt, now) ?? 0) / 60);
  return [
    ...(from ? ["--data-from", from.Time ? `${from.Stack}@${from.Time}` : from.Stack] : []),
    ...(minutes ? ["--expires", minutes % 60 === 0 ? `${minutes / 60}h` : `${minutes}m`] : []),
  ];
}
