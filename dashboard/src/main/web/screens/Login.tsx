import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { connect } from "../api/connection";
import { useSignOn } from "../api/hooks";
import { beginSignOn, logIn } from "../api/session";
import { sentence, tokenIn } from "../text/format";
import { Field } from "../ui/Action";
import { Command, Notice } from "../ui/Page";
import { Toast } from "../ui/Toast";

export function Login({ reason }: { reason: string }): VNode {
  const [token, setToken] = useState("");
  const [failure, setFailure] = useState("");
  const hasSignOn = useSignOn();
  const [isBusy, setBusy] = useState(false);
  const signOn = (): void => {
    if (isBusy) return;
    setBusy(true);
    setFailure("");
    beginSignOn()
      .catch((error: Error) => setFailure(`${sentence(error.message)} You can still log in with a link or a token.`))
      .finally(() => setBusy(false));
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    logIn(tokenIn(token)).then(
      () => connect(),
      (error: Error) => setFailure(error.message),
    );
  };
  document.title = "Log in · Skein";
  return (
    <main class="door">
      <h1>
        <img src="icon.svg" alt="" width="28" height="28" />
        Log in to Skein
      </h1>
      {(failure || reason) && <Notice condition="degraded">{sentence(failure || reason)}</Notice>}
      {hasSignOn && (
        <button type="button" class="primary" aria-disabled={isBusy} onClick={signOn}>
          {isBusy ? "Contacting the identity provider…" : "Sign in with single sign-on"}
        </button>
      )}
      <p>This command opens the dashboard with a single-use link:</p>
      <Command text="skein dashboard" />
      <form onSubmit={submit}>
        <Field
          label="Or paste a token"
          type="password"
          value={token}
          onChange={setToken}
          hint="An admin can create a token with “skein token create”. The browser does not store it."
        />
        <button type="submit" class={hasSignOn ? undefined : "primary"}>
          Log in
        </button>
      </form>
      <Toast />
    </main>
  );
}
