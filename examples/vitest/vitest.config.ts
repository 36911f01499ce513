// This empty config keeps vitest from using the config of the enclosing project.
export default {}
