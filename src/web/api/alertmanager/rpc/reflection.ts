// Server reflection, which describes procedures and messages to clients such as grpcurl.
// Spec: github.com/grpc/grpc/blob/master/doc/server-reflection.md. Source: connectrpc.com/grpcreflect.
import { toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { Code, ConnectError } from '@connectrpc/connect'
import { registryOf } from '../../../../../protocols/rpc/descriptors.ts'
import { describedFiles, type ProtoFile } from '../../../../../protocols/rpc/files.ts'

export type ReflectionRequest = Readonly<{ host: string; messageRequest: Readonly<{ case?: string; value?: unknown }> }>

const registry = registryOf(describedFiles)
const fileBySymbol = new Map<unknown, ProtoFile>(
  describedFiles.flatMap((file) => symbolsOf(file).map((symbol) => [symbol, file] as const)),
)
const notFound = { case: 'errorResponse', value: { errorCode: Code.NotFound, errorMessage: 'proto: not found' } }

/** Responds to the requests of one stream. Imported files that were already sent are omitted. */
export function reflector(services: readonly string[]): (request: ReflectionRequest) => object {
  const sentFiles = new Set<ProtoFile>()
  const describe = (file: ProtoFile | undefined): object => {
    if (file === undefined) return notFound
    const files = [file, ...file.imports.filter((imported) => !sentFiles.has(imported))]
    for (const includedFile of files) sentFiles.add(includedFile)
    const fileDescriptorProto = files.map(({ name }) =>
      toBinary(FileDescriptorProtoSchema, registry.getFile(name)!.proto),
    )
    return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } }
  }

  const respond = ({ case: kind, value }: ReflectionRequest['messageRequest']): object => {
    if (kind === 'listServices')
      return { case: 'listServicesResponse', value: { service: services.map((name) => ({ name })) } }
    if (kind === 'fileByFilename') return describe(describedFiles.find(({ name }) => name === value))
    if (kind === 'fileContainingSymbol') return describe(fileBySymbol.get(value))
    // The described files have no extensions
    if (kind === 'fileContainingExtension') return notFound
    if (kind === undefined) throw new ConnectError('invalid MessageRequest: <nil>', Code.InvalidArgument)
    // The remaining kind asks for the extension numbers of a type, whose list is always empty
    return fileBySymbol.has(value) ? { case: 'allExtensionNumbersResponse', value: { baseTypeName: value } } : notFound
  }

  return (request) => ({
    validHost: request.host,
    originalRequest: request,
    messageResponse: respond(request.messageRequest),
  })
}

/** The full names of a file's services, methods, messages, fields, enums and enum values. */
function symbolsOf(file: ProtoFile): string[] {
  const names = [
    ...Object.entries(file.messages).flatMap(([name, fields]) => [
      name,
      ...Object.keys(fields).map((field) => `${name}.${field}`),
    ]),
    // Enum values are in the scope that contains their enum: READY of `Status.State` is `Status.READY`
    ...Object.entries(file.enums).flatMap(([name, values]) => [
      name,
      ...values.map((value) => name.replace(/[^.]+$/, value)),
    ]),
    ...Object.entries(file.services).flatMap(([name, methods]) => [
      name,
      ...Object.keys(methods).map((method) => `${name}.${method}`),
    ]),
  ]
  return names.map((name) => `${file.package}.${name}`)
}
