import type { VNode } from "preact";
import { Icon } from "./Icon";

const NAME = "skein.theme";

/** The page follows the system unless the user has chosen the other theme. */
export function applyTheme(): void {
  document.documentElement.style.colorScheme = localStorage.getItem(NAME) ?? "";
}

function switchTheme(): void {
  const other = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
  if (localStorage.getItem(NAME) === other) localStorage.removeItem(NAME);
  else localStorage.setItem(NAME, other);
  applyTheme();
}

export function ThemeSwitch(): VNode {
  const label = "Toggle dark mode";
  return (
    <button type="button" class="plain" aria-label={label} title={label} onClick={switchTheme}>
      <Icon name="theme" />
    </button>
  );
}
