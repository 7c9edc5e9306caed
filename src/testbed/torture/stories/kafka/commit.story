# n1 gets two commits, and must remember each. Then n0 is asked too.
workload kafka
nodes 2
latency 10
0 send n1 11
300 send n1 12
600 send n1 13
1000 commit n1 1
2000 committed n1
2500 commit n1 2
3500 committed n1
4500 committed n0
14500 end
expect all
