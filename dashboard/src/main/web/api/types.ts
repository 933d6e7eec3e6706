// The API's types. `dashboard/check` generates them from the daemon's OpenAPI document.
import type { components, paths } from "../../../../target/api";

export type Schema = components["schemas"];
export type Condition = Schema["Condition"];
export type Method = "get" | "post" | "delete";

/** The paths that have an operation with this method. */
export type PathOf<M extends Method> = {
  [P in keyof paths]: paths[P][M] extends undefined ? never : P;
}[keyof paths];

type Operation<M extends Method, P extends keyof paths> = NonNullable<paths[P][M]>;
type Json<T> = T extends { content: { "application/json": infer Body } } ? Body : null;
type Value = string | number | boolean | undefined;
type Named<T> = [T] extends [never] ? unknown : { [Name in keyof T]: Value };

/** The parameters of the path and of the query, in one object. */
export type Params<M extends Method, P extends keyof paths> =
  Operation<M, P> extends { parameters: { path?: infer Path; query?: infer Query } }
    ? Named<NonNullable<Path>> & Named<NonNullable<Query>> & object
    : never;

export type Body<M extends Method, P extends keyof paths> =
  Operation<M, P> extends { requestBody?: infer Request } ? Partial<Json<Request>> : never;

export type Answer<M extends Method, P extends keyof paths> =
  Operation<M, P> extends { responses: infer All } ? Json<All[keyof All & (200 | 201 | 204)]> : never;
