// Orders the one list of problems for the page.

interface Linked {
  ID?: string;
  CausedBy?: string;
}

/** Puts each problem under its first cause. A problem whose cause is not in the list stands for itself. */
export function grouped<P extends Linked>(problems: P[]): { cause: P; consequences: P[] }[] {
  const byId = new Map(problems.map((problem) => [problem.ID, problem]));
  const rootOf = (problem: P): P => {
    let root = problem;
    for (let steps = 0; steps < problems.length; steps++) {
      const cause = root.CausedBy ? byId.get(root.CausedBy) : undefined;
      if (cause === undefined) return root;
      root = cause;
    }
    // The causes form a circle.
    return problem;
  };
  const groups = new Map<P, P[]>();
  for (const problem of problems) {
    const root = rootOf(problem);
    if (!groups.has(root)) groups.set(root, []);
    if (root !== problem) groups.get(root)?.push(problem);
  }
  return [...groups].map(([cause, consequences]) => ({ cause, consequences }));
}

/** Whether a route with these problems fails. Other nodes serve in place of one, or the route has its own problem. */
export function stopsRoute(problems: { Condition?: string; Kind?: string }[]): boolean {
  return problems.some(({ Condition, Kind }) => Condition === "failing" && Kind !== "node");
}
