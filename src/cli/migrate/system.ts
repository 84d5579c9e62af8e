// Runs systemctl and other programs, and acts as the user of a service.
import type { Host } from '../../ports/host.ts'
import { nodeHost } from '../../ports/node/host.ts'
import { isRunning as isUnitRunning } from '../../ports/systemd.ts'
import { toolPorts } from '../tool/tool-io.ts'

export { readAssignments } from '../../ports/node/systemd.ts'

const host = nodeHost(toolPorts)

export const run: Host['run'] = (command, options) => host.run(command, options)
export const asUser: Host['asUser'] = (account, work) => host.asUser(account, work)
export const systemctl = async (...words: string[]): Promise<string> => (await run(['systemctl', ...words])).stdout
export const unitProperties = (unit: string): Promise<Record<string, string>> => host.systemd.properties(unit)
export const isRunning = (unit: string): Promise<boolean> => isUnitRunning(host.systemd, unit)
