// Connects `join`, `cluster invite` and `cluster pull` to the real machine and its terminal.
import { findNatsServer } from '../../../cluster/nats/managed/program.ts'
import { nodeHost } from '../../core/ports/node/host.ts'
import { terminalDialog } from '../init/dialog.ts'
import { checkProgramCanServe } from '../init/service.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { NodeService, type CommandDependencies } from './node-service.ts'

/** @param noAnswerMessage the error message if the input ends before a question is answered. */
export function thisMachine(io: ToolIo, noAnswerMessage: string): CommandDependencies {
  return {
    service: new NodeService(nodeHost(toolPorts)),
    io,
    dialog: terminalDialog(process.stdout, () => io.flush(), noAnswerMessage),
    isInteractive: process.stdin.isTTY && process.stdout.isTTY,
    checkProgram: checkProgramCanServe,
    checkNats: findNatsServer,
  }
}
