import type { OpenPage } from "./router.ts"

export const openUsers: OpenPage = () => ({ view: () => [] })
