/** Locates the files of the checkout that this process measures: `BENCH_CHECKOUT`, or else its own. */
import { join } from "node:path"
import { pathToFileURL } from "node:url"

const checkout = process.env["BENCH_CHECKOUT"] ?? join(import.meta.dirname, "../..")

export const checkoutUrl = (path: string) => pathToFileURL(join(checkout, path))
