// Tables, and lists that the managers search, filter, sort and page as the URL says.
import type { ComponentChildren, VNode } from "preact";
import type { Live } from "../api/hooks";
import type { Schema } from "../api/types";
import { here, replaceQuery, useParam, usePlace } from "../router";
import { capital, number } from "../text/format";
import { Icon } from "./Icon";
import { Empty, Loaded } from "./Page";
import { CONDITIONS, tallied } from "./Status";

export interface Column<Row> {
  title: string;
  cell(row: Row): ComponentChildren;
  /** The managers' name for this order. */
  sort?: string;
  /** Classes: `number` aligns right, `short` does not wrap, `wide` needs a wide window, `buttons` has no visible title. */
  style?: string;
}

const PAGE_ROWS = 50;

interface TableProps<Row> {
  /** `false` stands for a column that is left out. */
  columns: (Column<Row> | false)[];
  rows: Row[];
  keyOf(row: Row, index: number): string | number;
}

export function Table<Row>({ columns, rows, keyOf }: TableProps<Row>): VNode {
  const shown = columns.filter((column) => column !== false);
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {shown.map((column) => (
              <Heading key={column.title} title={column.title} sort={column.sort} kind={column.style} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={keyOf(row, index)}>
              {shown.map((column) => (
                <td key={column.title} class={column.style} data-title={column.title}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

const SHOWN_MAX = 200;

/** A table of a list that the managers don't page. */
export function FirstRows<Row>({ rows, ...table }: TableProps<Row>): VNode {
  if (rows.length === 0) return <Empty>There is nothing to show.</Empty>;
  return (
    <>
      <Table {...table} rows={rows.slice(0, SHOWN_MAX)} />
      {rows.length > SHOWN_MAX && (
        <p class="pages">
          The first {SHOWN_MAX} of {number(rows.length)} are shown.
        </p>
      )}
    </>
  );
}

function Heading({ title, sort, kind }: { title: string; sort?: string; kind?: string }): VNode {
  const order = useParam("sort");
  const isReversed = order === `-${sort}`;
  const direction = (sort === "name") !== isReversed ? "ascending" : "descending";
  return (
    <th scope="col" class={kind} aria-sort={order === sort || isReversed ? direction : undefined}>
      {sort ? (
        <a href={here({ sort: order === sort ? `-${sort}` : sort, offset: 0 })}>{title}</a>
      ) : (
        <span>{title}</span>
      )}
    </th>
  );
}

export function Search({ label, name = "search" }: { label: string; name?: string }): VNode {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      maxLength={200}
      value={useParam(name)}
      onInput={(event) => replaceQuery({ [name]: event.currentTarget.value, offset: 0 })}
    />
  );
}

/** Links that set one parameter of the URL. The default is `preset`, or else the first choice. */
export function Choices(props: { name: string; label: string; choices: string[]; preset?: string }): VNode {
  const { name, label, choices, preset = choices[0] } = props;
  const chosen = useChoice(name, choices, preset);
  return (
    <nav class="choices" aria-label={label}>
      {choices.map((choice) => (
        <a
          key={choice}
          href={here({ [name]: choice === preset ? "" : choice, offset: 0 })}
          aria-current={choice === chosen}
        >
          {capital(choice)}
        </a>
      ))}
    </nav>
  );
}

export function useChoice(name: string, choices: string[], preset = choices[0]): string {
  const value = useParam(name);
  return choices.includes(value) ? value : (preset ?? "");
}

export function useListQuery(): { search: string; sort: string; offset: string; limit: number; condition: string } {
  const { query } = usePlace();
  const get = (name: string): string => query.get(name) ?? "";
  return {
    search: get("search"),
    sort: get("sort"),
    offset: get("offset"),
    limit: PAGE_ROWS,
    condition: get("condition"),
  };
}

interface ListingProps<Row> extends Omit<TableProps<Row>, "rows"> {
  /** In the plural. */
  noun: string;
  live: Live<{ Rows: Row[]; Total: number; Tally?: Schema["Tally"] }>;
  /** What to do if there are none. */
  empty: ComponentChildren;
  tools?: ComponentChildren;
  isPart?: boolean;
}

export function Listing<Row>({ noun, live, empty, tools, isPart, ...table }: ListingProps<Row>): VNode {
  const { search, condition, offset } = useListQuery();
  const tally = live.data?.Tally;
  const offered = CONDITIONS.filter((each) => tallied(tally, each) > 0 || each === condition);
  return (
    <>
      <div class="tools">
        <Search label={`Search ${noun}`} />
        {tally && offered.length > 0 && (
          <nav class="choices" aria-label="Conditions">
            <a href={here({ condition: "", offset: 0 })} aria-current={condition === ""}>
              All <b>{number(tally.Total)}</b>
            </a>
            {offered.map((each) => (
              <a key={each} href={here({ condition: each, offset: 0 })} aria-current={each === condition}>
                <Icon name={each} />
                {capital(each)} <b>{number(tallied(tally, each))}</b>
              </a>
            ))}
          </nav>
        )}
        {tools}
      </div>
      <Loaded live={live} isPart={isPart}>
        {({ Rows, Total }) => (
          <div class="card">
            {Rows.length > 0 ? (
              <Table {...table} rows={Rows} />
            ) : search || condition || offset ? (
              <Empty>
                No {noun} match. <a href={here({ search: "", condition: "", offset: 0 })}>Show all</a>
              </Empty>
            ) : (
              <Empty>{empty}</Empty>
            )}
            {Rows.length > 0 && Total > Rows.length && (
              <Pages first={Number(offset)} shown={Rows.length} total={Total} />
            )}
          </div>
        )}
      </Loaded>
    </>
  );
}

function Pages({ first, shown, total }: { first: number; shown: number; total: number }): VNode {
  return (
    <nav class="pages" aria-label="Pages">
      <span>
        {number(first + 1)}–{number(first + shown)} of {number(total)}
      </span>
      {first > 0 && <a href={here({ offset: Math.max(0, first - PAGE_ROWS) })}>Previous</a>}
      {first + shown < total && <a href={here({ offset: first + PAGE_ROWS })}>Next</a>}
    </nav>
  );
}

/** A name, with a line about it below. */
export function Named(props: { name: string; link?: string; tag?: string; below?: string }): VNode {
  const { name, link, tag, below } = props;
  return (
    <>
      {link ? (
        <a class="name" href={link}>
          {name}
        </a>
      ) : (
        <span class="name">{name}</span>
      )}
      {tag && <span class="tag">{tag}</span>}
      {below && <small>{below}</small>}
    </>
  );
}
