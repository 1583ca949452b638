/**
 * Invents a language 3, by moving the filter operator `$size` into it. Modules read the table when they load,
 * so this is the setup file of a project of its own in `vitest.workspace.ts`.
 */
import { type Row, rows } from "@distri/store/command/languageTable"

const table = rows as Array<Row>
table.splice(2, Infinity, { keywords: { filter: ["$size"] } })
