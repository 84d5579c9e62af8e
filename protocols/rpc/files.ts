// The .proto files of an Alertmanager's RPC services, as tables. descriptors.ts converts them to protobuf descriptors.
// Source: alertmanager proto/api/status/v3alpha/status.proto, grpc-proto grpc/health/v1 and grpc/reflection.

/**
 * Number, type, and either `repeated` or the name of the oneof that contains the field.
 * Types of the same file are written without its package.
 */
type FieldSpec = readonly [number: number, type: string, group?: string]
/** Fields by their names in the .proto file. */
type MessageSpec = Readonly<Record<string, FieldSpec>>
export type MethodSpec = Readonly<{
  input: string
  output: string
  clientStream?: true
  serverStream?: true
  readsOnly?: true
}>

/** A proto3 file. The name of a nested enum begins with that of its message: `Status.State`. */
export type ProtoFile = Readonly<{
  name: string
  package: string
  goPackage: string
  imports: readonly ProtoFile[]
  messages: Readonly<Record<string, MessageSpec>>
  /** The names of each enum's values, numbered from 0. */
  enums: Readonly<Record<string, readonly string[]>>
  services: Readonly<Record<string, Readonly<Record<string, MethodSpec>>>>
}>

const timestampFile: ProtoFile = {
  name: 'google/protobuf/timestamp.proto',
  package: 'google.protobuf',
  goPackage: 'google.golang.org/protobuf/types/known/timestamppb',
  imports: [],
  messages: { Timestamp: { seconds: [1, 'int64'], nanos: [2, 'int32'] } },
  enums: {},
  services: {},
}

const statusFile: ProtoFile = {
  name: 'status/v3alpha/status.proto',
  package: 'status.v3alpha',
  goPackage: 'github.com/prometheus/alertmanager/api/status/v3alpha;statusv3alpha',
  imports: [timestampFile],
  messages: {
    AlertmanagerStatus: {
      version_info: [1, 'VersionInfo'],
      config: [2, 'AlertmanagerConfig'],
      cluster: [3, 'ClusterStatus'],
      start_time: [4, 'google.protobuf.Timestamp'],
    },
    VersionInfo: {
      version: [1, 'string'],
      revision: [2, 'string'],
      branch: [3, 'string'],
      build_user: [4, 'string'],
      build_date: [5, 'string'],
      go_version: [6, 'string'],
    },
    AlertmanagerConfig: { original: [1, 'string'] },
    ClusterStatus: { name: [1, 'string'], state: [2, 'ClusterStatus.State'], peers: [3, 'PeerStatus', 'repeated'] },
    PeerStatus: { name: [1, 'string'], address: [2, 'string'] },
    GetStatusRequest: {},
    GetStatusResponse: { status: [1, 'AlertmanagerStatus'] },
  },
  enums: { 'ClusterStatus.State': ['STATE_UNSPECIFIED', 'STATE_DISABLED', 'STATE_SETTLING', 'STATE_READY'] },
  services: {
    StatusService: { GetStatus: { input: 'GetStatusRequest', output: 'GetStatusResponse', readsOnly: true } },
  },
}

/**
 * Prometheus' Alertmanager has one set of names for the states in its JSON responses, and another in the descriptor
 * that reflection sends. So this file exists in both forms.
 */
const healthFileOf = (stateNames: readonly string[]): ProtoFile => ({
  name: 'grpc/health/v1/health.proto',
  package: 'grpc.health.v1',
  goPackage: 'google.golang.org/grpc/health/grpc_health_v1',
  imports: [],
  messages: {
    HealthCheckRequest: { service: [1, 'string'] },
    HealthCheckResponse: { status: [1, 'HealthCheckResponse.ServingStatus'] },
  },
  enums: { 'HealthCheckResponse.ServingStatus': stateNames },
  services: {
    Health: {
      Check: { input: 'HealthCheckRequest', output: 'HealthCheckResponse' },
      Watch: { input: 'HealthCheckRequest', output: 'HealthCheckResponse', serverStream: true },
    },
  },
})
const healthFile = healthFileOf(['SERVING_STATUS_UNSPECIFIED', 'SERVING_STATUS_SERVING', 'SERVING_STATUS_NOT_SERVING'])

const reflectionMessages: Readonly<Record<string, MessageSpec>> = {
  ServerReflectionRequest: {
    host: [1, 'string'],
    file_by_filename: [3, 'string', 'message_request'],
    file_containing_symbol: [4, 'string', 'message_request'],
    file_containing_extension: [5, 'ExtensionRequest', 'message_request'],
    all_extension_numbers_of_type: [6, 'string', 'message_request'],
    list_services: [7, 'string', 'message_request'],
  },
  ExtensionRequest: { containing_type: [1, 'string'], extension_number: [2, 'int32'] },
  ServerReflectionResponse: {
    valid_host: [1, 'string'],
    original_request: [2, 'ServerReflectionRequest'],
    file_descriptor_response: [4, 'FileDescriptorResponse', 'message_response'],
    all_extension_numbers_response: [5, 'ExtensionNumberResponse', 'message_response'],
    list_services_response: [6, 'ListServiceResponse', 'message_response'],
    error_response: [7, 'ErrorResponse', 'message_response'],
  },
  FileDescriptorResponse: { file_descriptor_proto: [1, 'bytes', 'repeated'] },
  ExtensionNumberResponse: { base_type_name: [1, 'string'], extension_number: [2, 'int32', 'repeated'] },
  ListServiceResponse: { service: [1, 'ServiceResponse', 'repeated'] },
  ServiceResponse: { name: [1, 'string'] },
  ErrorResponse: { error_code: [1, 'int32'], error_message: [2, 'string'] },
}

/** Both versions of reflection have the same messages. */
const reflectionFile = (version: string): ProtoFile => ({
  name: `grpc/reflection/${version}/reflection.proto`,
  package: `grpc.reflection.${version}`,
  goPackage: `google.golang.org/grpc/reflection/grpc_reflection_${version}`,
  imports: [],
  messages: reflectionMessages,
  enums: {},
  services: {
    ServerReflection: {
      ServerReflectionInfo: {
        input: 'ServerReflectionRequest',
        output: 'ServerReflectionResponse',
        clientStream: true,
        serverStream: true,
      },
    },
  },
})
const reflectionFiles: readonly ProtoFile[] = ['v1', 'v1alpha'].map(reflectionFile)

/** The files whose services an Alertmanager implements. */
export const servedFiles: readonly ProtoFile[] = [statusFile, healthFile, ...reflectionFiles]

/** All files that reflection describes, including imported ones. */
export const describedFiles: readonly ProtoFile[] = [
  statusFile,
  timestampFile,
  healthFileOf(['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN']),
  ...reflectionFiles,
]
