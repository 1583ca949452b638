import { Random } from "../packages/simulation/src/random/Random.ts"
import { drawTree } from "../packages/cluster/test/simulation/trees.ts"
const show=(t:any,d=0)=>{console.log(" ".repeat(d*2)+t.name,t.kind,t.ms,t.parts.length?"c"+t.concurrency:"");t.parts.forEach((p:any)=>show(p,d+1))}
for (const n of process.argv.slice(2)){const r=new Random(+n,"trees");show(drawTree(r,"t"+n));console.log("cancel",r.chance(0.2)&&r.integer(0,500))}
