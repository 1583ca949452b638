/** Finds the programs of PostgreSQL, and who may run them. Without Effect, like `ports.ts`. */
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"

/** Debian keeps the programs outside PATH, in one folder for each version. `POSTGRES_BIN` names another. */
const findPrograms = (root = "/usr/lib/postgresql") => {
  const versions = fs.existsSync(root) ? fs.readdirSync(root) : []
  const folders = versions.toSorted((a, b) => +b - +a).map((each) => path.join(root, each, "bin"))
  return folders.find((folder) => fs.existsSync(path.join(folder, "initdb")))
}

export const installed = process.env["POSTGRES_BIN"] ?? findPrograms()

export const notInstalled = "needs PostgreSQL 15 or later: apt-get install postgresql"

const idOfPostgres = (flag: string) => Number(execFileSync("id", [flag, "postgres"]))

/** PostgreSQL does not run as root. */
export const user = () =>
  process.getuid?.() === 0 ? { uid: idOfPostgres("-u"), gid: idOfPostgres("-g") } : {}
