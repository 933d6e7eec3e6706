import "./style/base.css";
import "./style/shell.css";
import "./style/parts.css";
import "./style/screens.css";
import { render } from "preact";
import { App } from "./App";
import { connect, currentLink } from "./api/connection";
import { KEY_NAME, logIn } from "./api/session";
import { applyTheme } from "./ui/Theme";

/** Uses the code of a link at once, and keeps it out of the browser's history. */
function enterByLink(): boolean {
  const code = /^#code=(.*)/.exec(location.hash)?.[1];
  if (code === undefined) return false;
  history.replaceState(null, "", "#/");
  logIn(code).then(
    () => connect(),
    (failure: Error) => connect(failure.message),
  );
  return true;
}

applyTheme();
if (!enterByLink()) connect();
addEventListener("hashchange", enterByLink);
addEventListener("storage", (event) => {
  const isNews = event.newValue !== null || currentLink().state !== "out";
  if (event.key === KEY_NAME && isNews) connect();
});
render(<App />, document.body);
