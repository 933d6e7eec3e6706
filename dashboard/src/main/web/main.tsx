import "./style/base.css";
import "./style/shell.css";
import "./style/parts.css";
import "./style/screens.css";
import { render } from "preact";
import { App } from "./App";
import { connect, currentLink } from "./api/connection";
import { finishSignOn, KEY_NAME, logIn, storedKey } from "./api/session";
import { sentence } from "./text/format";
import { applyTheme } from "./ui/Theme";
import { toast } from "./ui/Toast";

/** Uses the code of a link at once, and keeps it out of the browser's history. */
function enterByLink(): boolean {
  const code = /^#code=(.*)/.exec(location.hash)?.[1];
  if (code === undefined) return false;
  history.replaceState(null, "", "#/");
  enter(logIn(code));
  return true;
}

function enter(login: Promise<void>): void {
  login.then(
    () => connect(),
    (failure: Error) => {
      if (storedKey() !== null)
        toast(`${sentence(failure.message)} Your previous session is still active.`, "degraded");
      connect(failure.message);
    },
  );
}

applyTheme();
const providerAnswer = new URLSearchParams(location.search);
if (providerAnswer.has("state")) enter(finishSignOn(providerAnswer));
else if (!enterByLink()) connect();
addEventListener("hashchange", enterByLink);
addEventListener("storage", (event) => {
  const isNews = event.newValue !== null || currentLink().state !== "out";
  if (event.key === KEY_NAME && isNews) connect("the session has ended");
});
render(<App />, document.body);
