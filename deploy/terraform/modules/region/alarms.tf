resource "aws_sns_topic" "alarms" {
  region            = local.aws
  name              = "${local.prefix}-alarms"
  kms_master_key_id = var.kms_key_arn
  tags              = local.tags
}

resource "aws_sns_topic_subscription" "alarms" {
  for_each = toset(var.alarm_emails)

  region    = local.aws
  topic_arn = aws_sns_topic.alarms.arn
  protocol  = "email"
  endpoint  = each.value
}

locals {
  balancer = { LoadBalancer = aws_lb.this.arn_suffix, TargetGroup = aws_lb_target_group.api.arn_suffix }
  # ElastiCache measures each member by itself.
  redis_alarms = merge([for i in range(var.redis == null ? 0 : var.redis.masters * (1 + var.redis.replicas)) : {
    "redis-memory-${i + 1}" = {
      member    = i
      text      = "throws out what is still asked for"
      metric    = "DatabaseMemoryUsagePercentage"
      threshold = 90
      minutes   = 30
    }
    "redis-cpu-${i + 1}" = {
      member    = i
      text      = "is busy"
      metric    = "EngineCPUUtilization"
      threshold = 80
      minutes   = 15
    }
  }]...)
  alarms = merge(
    {
      nodes-down = {
        text       = "Fewer nodes than half answer in ${var.region}."
        namespace  = "AWS/NetworkELB"
        metric     = "HealthyHostCount"
        dimensions = local.balancer
        statistic  = "Minimum", below = true, threshold = ceil(var.nodes.count / 2), minutes = 3, missing = "breaching"
      }
      node-down = {
        text       = "A node in ${var.region} does not answer."
        namespace  = "AWS/NetworkELB"
        metric     = "UnHealthyHostCount"
        dimensions = local.balancer
        statistic  = "Maximum", below = false, threshold = 1, minutes = 10, missing = "notBreaching"
      }
      db-down = {
        text       = "The database machine of ${var.region} is not well."
        namespace  = "AWS/EC2"
        metric     = "StatusCheckFailed"
        dimensions = { InstanceId = aws_instance.db.id }
        statistic  = "Maximum", below = false, threshold = 1, minutes = 2, missing = "breaching"
      }
      voter-down = {
        text       = "The voter's machine of ${var.region} is not well."
        namespace  = "AWS/EC2"
        metric     = "StatusCheckFailed"
        dimensions = { InstanceId = aws_instance.voter.id }
        statistic  = "Maximum", below = false, threshold = 1, minutes = 2, missing = "breaching"
      }
      db-cpu = {
        text       = "The database machine of ${var.region} is busy."
        namespace  = "AWS/EC2"
        metric     = "CPUUtilization"
        dimensions = { InstanceId = aws_instance.db.id }
        statistic  = "Average", below = false, threshold = 80, minutes = 15, missing = "missing"
      }
      nodes-cpu = {
        text       = "The nodes of ${var.region} are busy."
        namespace  = "AWS/EC2"
        metric     = "CPUUtilization"
        dimensions = { AutoScalingGroupName = aws_autoscaling_group.node.name }
        statistic  = "Average", below = false, threshold = 70, minutes = 15, missing = "missing"
      }
      db-volume = {
        text       = "The database's volume in ${var.region} keeps it waiting."
        namespace  = "AWS/EBS"
        metric     = "VolumeQueueLength"
        dimensions = { VolumeId = aws_ebs_volume.db.id }
        statistic  = "Average", below = false, threshold = 32, minutes = 10, missing = "missing"
      }
    },
    { for name, a in local.redis_alarms : name => {
      text       = "Redis in ${var.region} ${a.text}.", namespace = "AWS/ElastiCache", metric = a.metric
      dimensions = { CacheClusterId = sort(aws_elasticache_replication_group.this[0].member_clusters)[a.member] }
      statistic  = "Maximum", below = false, threshold = a.threshold, minutes = a.minutes, missing = "missing"
    } },
  )
}

resource "aws_cloudwatch_metric_alarm" "this" {
  for_each = local.alarms

  region              = local.aws
  alarm_name          = "${local.prefix}-${each.key}"
  alarm_description   = each.value.text
  namespace           = each.value.namespace
  metric_name         = each.value.metric
  dimensions          = each.value.dimensions
  statistic           = each.value.statistic
  comparison_operator = each.value.below ? "LessThanThreshold" : "GreaterThanOrEqualToThreshold"
  threshold           = each.value.threshold
  period              = 60
  evaluation_periods  = each.value.minutes
  treat_missing_data  = each.value.missing
  alarm_actions       = [aws_sns_topic.alarms.arn]
  ok_actions          = [aws_sns_topic.alarms.arn]
  tags                = local.tags
}
