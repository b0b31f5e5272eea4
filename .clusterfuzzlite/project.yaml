# What OSS-Fuzz and ClusterFuzzLite ask of a project; see docs/verify/fuzzing.md.
language: go
fuzzing_engines:
  - libfuzzer
sanitizers:
  - address
