"""Programs for developers: the benchmark, the fuzzer and the generator of pages."""
