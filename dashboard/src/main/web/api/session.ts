// A session is an HttpOnly cookie and a key in this origin's storage. Neither is of use without the other.
export const KEY_NAME = "skein.key";
const PATH = "skein/v1/session";
const SIGN_ON = `${PATH}?sign-on`;
const ATTEMPT_NAME = "skein.sign-on";

export const storedKey = (): string | null => localStorage.getItem(KEY_NAME);

/** Keeps a newer key that another tab has stored. */
export function forgetKey(key: string): void {
  if (storedKey() === key) localStorage.removeItem(KEY_NAME);
}

async function ask(request: RequestInit, path = PATH): Promise<Response> {
  const response = await fetch(path, request).catch(() => {
    throw new Error("no manager is responding at this address");
  });
  if (response.ok || (request.method === "DELETE" && response.status === 401)) return response;
  const body: { message?: string } = await response.json().catch(() => ({}));
  throw new Error(body.message ?? `the manager responded with status ${response.status}`);
}

async function begin(request: RequestInit, path = PATH): Promise<void> {
  const body: { Key: string } = await (await ask({ method: "POST", ...request }, path)).json();
  localStorage.setItem(KEY_NAME, body.Key);
}

const post = (body: object): RequestInit => ({
  method: "POST",
  headers: { "Content-Type": "application/json" },
  body: JSON.stringify(body),
});

/** Trades the code of a link, or an API token, for a session. */
export const logIn = (code: string): Promise<void> => begin(post({ Code: code }));

export const offersSignOn = async (): Promise<boolean> => (await (await ask({})).json()).SignOn === true;

/** Leaves for the OpenID Connect provider. Only this tab can finish the attempt. */
export async function beginSignOn(): Promise<void> {
  const attempt = await (await ask(post({ Redirect: location.origin + location.pathname }), SIGN_ON)).json();
  sessionStorage.setItem(ATTEMPT_NAME, JSON.stringify({ attempt, place: location.hash }));
  location.assign(attempt.URL);
}

/** Trades the provider's answer for a session, and returns to the place at which the attempt began. */
export async function finishSignOn(answer: URLSearchParams): Promise<void> {
  const { attempt, place = "" } = JSON.parse(sessionStorage.getItem(ATTEMPT_NAME) ?? "{}");
  sessionStorage.removeItem(ATTEMPT_NAME);
  history.replaceState(null, "", location.pathname + place);
  if (attempt?.State !== answer.get("state")) throw new Error("this sign-in did not begin in this tab: try again");
  const Code = answer.get("code");
  if (!Code)
    throw new Error(
      `the identity provider rejected the sign-in: ${answer.get("error_description") ?? answer.get("error")}`,
    );
  await begin(post({ Redirect: attempt.Redirect, Verifier: attempt.Verifier, Code }), SIGN_ON);
}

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
