/** Starts what `pnpm conduit` does. */
import { startExample } from "./startExample.ts"

export const startConduit = () => startExample("conduit")
