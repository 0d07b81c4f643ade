// Nothing is an empty program. Its run time is the baseline for any Go program.
package main

func main() {}
