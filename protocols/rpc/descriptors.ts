// Converts the tables of files.ts to protobuf descriptors, from which Connect encodes messages and which server
// reflection sends. Spec: google/protobuf/descriptor.proto.
import { create, createFileRegistry, type FileRegistry } from '@bufbuild/protobuf'
import {
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
  FileDescriptorSetSchema,
  MethodOptions_IdempotencyLevel as Idempotency,
} from '@bufbuild/protobuf/wkt'
import type { ProtoFile } from './files.ts'

const scalars: Readonly<Record<string, Type>> = {
  string: Type.STRING,
  bytes: Type.BYTES,
  int32: Type.INT32,
  int64: Type.INT64,
}

/** The types and services of these files and of those that they import. */
export function registryOf(files: readonly ProtoFile[]): FileRegistry {
  // The registry needs each file after those that it imports
  const importsFirst = new Set(files.flatMap((file) => [...file.imports, file]))
  return createFileRegistry(create(FileDescriptorSetSchema, { file: Array.from(importsFirst, describeFile) }))
}

function describeFile(file: ProtoFile) {
  return {
    name: file.name,
    package: file.package,
    dependency: file.imports.map(({ name }) => name),
    messageType: Object.keys(file.messages).map((name) => describeMessage(file, name)),
    service: Object.entries(file.services).map(([service, methods]) => ({
      name: service,
      method: Object.entries(methods).map(([name, { input, output, clientStream, serverStream, readsOnly }]) => ({
        name,
        inputType: `.${file.package}.${input}`,
        outputType: `.${file.package}.${output}`,
        ...(readsOnly && { options: { idempotencyLevel: Idempotency.NO_SIDE_EFFECTS } }),
        ...(clientStream && { clientStreaming: true }),
        ...(serverStream && { serverStreaming: true }),
      })),
    })),
    options: { goPackage: file.goPackage },
    syntax: 'proto3',
  }
}

function describeMessage(file: ProtoFile, message: string) {
  // The third item of a field in the table is `repeated`, the name of the field's oneof, or missing
  const fields = Object.entries(file.messages[message]!).map(([name, [number, type, group]]) => {
    const isRepeated = group === 'repeated'
    return { name, number, type, isRepeated, oneof: isRepeated ? undefined : group }
  })
  const oneofs = [...new Set(fields.map(({ oneof }) => oneof))].filter((oneof) => oneof !== undefined)
  const enums = Object.entries(file.enums).filter(([path]) => path.startsWith(`${message}.`))
  return {
    name: message,
    field: fields.map(({ name, number, type, isRepeated, oneof }) => ({
      name,
      number,
      jsonName: name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
      label: isRepeated ? Label.REPEATED : Label.OPTIONAL,
      ...describeType(file, type),
      ...(oneof !== undefined && { oneofIndex: oneofs.indexOf(oneof) }),
    })),
    enumType: enums.map(([path, values]) => ({
      name: path.slice(message.length + 1),
      value: values.map((name, number) => ({ name, number })),
    })),
    oneofDecl: oneofs.map((name) => ({ name })),
  }
}

function describeType(file: ProtoFile, name: string): Readonly<{ type: Type; typeName?: string }> {
  if (name in scalars) return { type: scalars[name]! }
  if (name in file.enums) return { type: Type.ENUM, typeName: `.${file.package}.${name}` }
  return { type: Type.MESSAGE, typeName: name in file.messages ? `.${file.package}.${name}` : `.${name}` }
}
