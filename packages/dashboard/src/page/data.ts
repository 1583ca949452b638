import type { OpenPage } from "./router.ts"

export const openData: OpenPage = () => ({ view: () => [] })
