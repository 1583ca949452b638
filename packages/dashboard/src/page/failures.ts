import type { OpenPage } from "./router.ts"

export const openFailures: OpenPage = () => ({ view: () => [] })
