/** The public API of `@distri/dashboard`. */
export { Dashboard, type DashboardOptions } from "./Dashboard.ts"
