// A session is an HttpOnly cookie and a key in this origin's storage. Neither is of use without the other.
export const KEY_NAME = "skein.key";
const PATH = "skein/v1/session";

export const storedKey = (): string | null => localStorage.getItem(KEY_NAME);

/** Keeps a newer key that another tab has stored. */
export function forgetKey(key: string): void {
  if (storedKey() === key) localStorage.removeItem(KEY_NAME);
}

async function ask(request: RequestInit): Promise<Response> {
  const response = await fetch(PATH, request).catch(() => {
    throw new Error("no manager answers at this address");
  });
  if (response.ok || (request.method === "DELETE" && response.status === 401)) return response;
  const body: { message?: string } = await response.json().catch(() => ({}));
  throw new Error(body.message ?? `the manager answered with the status ${response.status}`);
}

async function begin(request: RequestInit): Promise<void> {
  const body: { Key: string } = await (await ask({ method: "POST", ...request })).json();
  localStorage.setItem(KEY_NAME, body.Key);
}

/** Trades the code of a link, or an API token, for a session. */
export const logIn = (code: string): Promise<void> =>
  begin({ headers: { "Content-Type": "application/json" }, body: JSON.stringify({ Code: code }) });

/** Trades a session that only this manager knows for one that the cluster stores. */
export const renew = (key: string): Promise<void> => begin({ headers: { "X-Skein-Key": key } });

export async function logOut(): Promise<void> {
  const key = storedKey() ?? "";
  try {
    await ask({ method: "DELETE", headers: { "X-Skein-Key": key } });
  } finally {
    forgetKey(key);
  }
}
