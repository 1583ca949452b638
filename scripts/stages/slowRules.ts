/**
 * The rules of SPEC.md that only the second stage tests, since each of their tests is slow. Any other rule
 * fails `pnpm test` if it has no test in the first stage.
 */
export const slowRules: ReadonlySet<string> = new Set(
  `
  AC20 AC28 AC41 CL29 DA5 DA6 DA12 DA18 DA25 DA26 DA27 DA29 DA47 DB55 DB66 DB73 FI6 FN46 GW12 JS8 OB10 PE13 PE15
  PG5 PG6 PG7 PG15 PG16 PG17 PG40 PG42 PG45 PG61 PG83 SC4 SE13 SE14
  SIM12 SIM28 SIM31 SIM32 SIM37 SIM39 SIM48 SIM49 SO4 WF9 WF34 WF51 WF53 WF55
  `.match(/\S+/g)
)
