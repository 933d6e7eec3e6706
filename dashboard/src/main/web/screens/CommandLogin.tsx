// Where `skein login --sso` sends the browser.
import type { VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { call } from "../api/calls";
import { Caller } from "../api/hooks";
import { useParam } from "../router";
import { sentence } from "../text/format";
import { Command, Notice, Page } from "../ui/Page";

export function CommandLogin(): VNode {
  const { User, Person } = useContext(Caller) ?? {};
  const challenge = useParam("challenge");
  const port = /^\d{1,5}$/.exec(useParam("port"))?.[0];
  const [made, setMade] = useState({ challenge: "", code: "" });
  const [failure, setFailure] = useState("");
  const confirm = (): void => {
    setFailure("");
    call("post", "/skein/v1/login/code", {}, { Challenge: challenge }).then(
      ({ Token: code = "" }) => {
        if (port) location.replace(`http://127.0.0.1:${port}/${challenge}/${code}`);
        else setMade({ challenge, code });
      },
      (error: Error) => setFailure(error.message),
    );
  };
  return (
    <Page title="CLI login">
      {failure && <Notice condition="failing">{sentence(failure)}</Notice>}
      {made.code && made.challenge === challenge ? (
        <>
          <p>Paste this code into your own terminal within ten minutes. Never share it.</p>
          <Command text={made.code} label="the code" />
        </>
      ) : (
        <>
          <p>
            Confirm only if you have just run <code>skein login --sso</code> yourself. The CLI gets all permissions of{" "}
            <strong>{User}</strong>
            {Person && `, on behalf of ${Person},`} until this session expires or you log out.
          </p>
          <p>
            <button type="button" class="primary" onClick={confirm}>
              Authorize the CLI
            </button>
          </p>
        </>
      )}
    </Page>
  );
}
