import type { VNode } from "preact";

const RING = "M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0";

/** Each condition has a shape of its own, so that no state is told by colour alone. */
const PATHS = {
  healthy: `${RING}M5.5 8.2l1.8 1.8 3.2-3.6`,
  changing: "M13.5 8a5.5 5.5 0 1 1-1.8-4.1M12.5 1.5v3h-3",
  degraded: "M8 2.2 14.4 13.3H1.6zM8 6.5v3M8 11.4v.1",
  failing: "M5.5 2h5L14 5.5v5L10.5 14h-5L2 10.5v-5zM6 6l4 4M10 6l-4 4",
  idle: `${RING}M5.5 8h5`,
  overview: "M1.5 8.5h3L6.5 3l3 10 2-4.5h3",
  alert: "M2.5 12h11c-1.2-1-1.5-2.5-1.5-5.5a4 4 0 0 0-8 0c0 3-.3 4.5-1.5 5.5M6.7 14.2h2.6",
  stack: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  service: "M8 1.8l5.5 3v6.4l-5.5 3-5.5-3V4.8zM2.5 4.8 8 8l5.5-3.2M8 8v6",
  route: `${RING}M2 8h12M8 2c-3.2 3.5-3.2 8.5 0 12M8 2c3.2 3.5 3.2 8.5 0 12`,
  node: "M2 2.5h12v4.5H2zM2 9h12v4.5H2zM4.5 4.75h.1M4.5 11.25h.1",
  capacity: "M2 13.5h12M4 13.5V8M8 13.5V2.5M12 13.5V5.5",
  resource: "M2 2.5h5v5H2zM9 2.5h5v5H9zM2 9.5h5v4H2zM9 9.5h5v4H9z",
  volume: "M2.5 4c0-2.6 11-2.6 11 0s-11 2.6-11 0v8c0 2.6 11 2.6 11 0V4M2.5 8c0 2.6 11 2.6 11 0",
  user: "M10.8 5a2.8 2.8 0 1 1-5.6 0 2.8 2.8 0 0 1 5.6 0M2.5 14c.5-5 10.5-5 11 0",
  audit: "M3 1.8h10v12.4H3zM5.5 5h5M5.5 8h5M5.5 11h3",
  exercise: "M9 1.5 3 9h4.5L7 14.5 13 7H8.5z",
  leave: "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3",
  theme: `${RING}M8 2v12M8 5l2.5-2.2M8 8l4.5-4M8 11l6-4.5`,
  copy: "M5.5 5.5H14V14H5.5zM10.5 3V2H2v8.5h1",
  leader: "M2.5 12.5h11l.8-8-3.5 3L8 3 5.2 7.5l-3.5-3z",
} as const;

export type IconName = keyof typeof PATHS;

/** Without a label, the icon only decorates the text beside it. */
export function Icon({ name, label }: { name: IconName; label?: string }): VNode {
  return (
    <svg class={`icon ${name}`} viewBox="0 0 16 16" role="img" aria-label={label} aria-hidden={!label}>
      {label && <title>{label}</title>}
      <path d={PATHS[name]} />
    </svg>
  );
}
