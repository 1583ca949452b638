/** Derives one object from another by a table, so that no member passes without a decision (AC13). */

/** Makes the derived member from the original. */
export type Row<Member> = (member: Member) => Member

/** Has a row for each member of `S`, also for an optional one. */
export type Table<S> = { readonly [Name in keyof S]-?: Row<NonNullable<S[Name]>> }

/** Leaves out what has no row. Symbols stay: they are no members, but the hooks of `uses.ts` and `pin.ts`. */
export const derive = <S extends object>(source: S, table: NoInfer<Table<S>>): S =>
  Object.fromEntries(
    Reflect.ownKeys(source).flatMap((key): Array<[PropertyKey, unknown]> => {
      const member = source[key as keyof S]
      if (typeof key === "symbol") return [[key, member]]
      const row = (table as Record<string, Row<unknown>>)[key]
      return row && member !== undefined ? [[key, row(member)]] : []
    })
  ) as S
