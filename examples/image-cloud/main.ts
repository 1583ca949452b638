/**
 * The image cloud: its servers, a client, and its load tests.
 *
 *   node main.ts --mode server --ips 127.0.0.1:7400,127.0.0.1:7401
 *   node main.ts --mode client --ips 127.0.0.1:7400,127.0.0.1:7401 --image photo.jpg --report
 *   node main.ts --mode test-client-encrypt --n 100 --n-servers 3
 */
import * as Program from "distri/cli/Program"
import { command, interruptedStatus } from "./Modes.ts"

Program.run(command, interruptedStatus)
