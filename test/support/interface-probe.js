// Loaded by `node --import` before a Promhive of any release: prints its flags and routes as lines `interface: …` when
// it defines them. The programs have no such output of their own, so a call is inserted into the functions that receive
// the tables.
import { writeSync } from 'node:fs'
import { createRequire, registerHooks } from 'node:module'

// The program's own copy: a built release has its own packages, and would otherwise really run `init` or `migrate`
const { Command } = createRequire(process.argv[1])('commander')

const print = (lines) => writeSync(1, lines.map((line) => `interface: ${line}\n`).join(''))
const program = process.argv[2]

globalThis.interfaceProbe = {
  flags: (table) =>
    print(
      table
        .flatMap((spec) => (spec.alias === undefined ? [spec] : [spec, { ...spec, name: spec.alias }]))
        .flatMap(({ name, values = [] }) =>
          ['', ...values.map((v) => `=${v}`)].map((value) => `flag ${program} --${name}${value}`),
        ),
    ),
  routes: (routes) =>
    print(
      routes.flatMap(({ methods, path }) =>
        methods.map((method) => `route ${program} ${method} ${path.replaceAll(/:\w+/g, ':name')}`),
      ),
    ),
}

/** A pattern for the file, with its name in earlier releases; the place in it; and the replacement. */
const insertions = [
  [/\/flag-parser\.ts$/, /export function parseFlags.*\{$/m, '$& interfaceProbe.flags(table);'],
  // The first alternative is for releases up to 0.2.0
  [
    /\/(fastify-)?app\.ts$/,
    /const allowed = allowedMethods\(routes\)|const app\b.* = fastify\(/,
    'interfaceProbe.routes([...arguments[0].routes, ...(arguments[0].grpc ?? [])]); $&',
  ],
  // The sources must run, not dist/
  [/\/build[-/]inputs\.js$/, /export function isBuilt.*\{$/m, '$& return false;'],
]

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context)
    const [, place, replacement] = insertions.find(([file]) => file.test(url) && !url.includes('/node_modules/')) ?? []
    return place === undefined
      ? loaded
      : { ...loaded, source: Buffer.from(loaded.source).toString().replace(place, replacement) }
  },
})

function linesOf(command, path) {
  const flags = command.options.flatMap(({ long, short, argChoices = [] }) => [
    long,
    short,
    ...argChoices.map((value) => `${long}=${value}`),
  ])
  return [
    `command ${path}`,
    ...flags.filter((flag) => flag !== undefined).map((flag) => `flag ${path} ${flag}`),
    ...command.commands.flatMap((inner) =>
      [inner.name(), ...inner.aliases()].flatMap((name) => linesOf(inner, `${path} ${name}`)),
    ),
  ]
}
Command.prototype.parse = Command.prototype.parseAsync = function () {
  print(linesOf(this, program))
  process.exit(0)
}
